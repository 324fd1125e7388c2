// The login form. The password stays in memory only.
import { all, byId, formById } from './dom.js';
import { call, session, useLogin } from './rpc.js';

/** needsLogin reports whether the form is shown. The page makes no calls meanwhile. */
export const needsLogin = () => !byId('login').hidden;

export function startLogin(onLoggedIn) {
  const form = formById('login');
  const { user, password } = form.elements;

  session.addEventListener('unauthenticated', () => {
    if (needsLogin()) return;
    if (!byId('logout').hidden) return logOut(); // the password is no longer valid
    showForm(true);
    document.title = 'Log in · ringd';
    user.focus();
  });
  form.addEventListener('submit', async (event) => {
    event.preventDefault();
    useLogin(user.value, password.value);
    password.value = '';
    byId('login-problem').textContent = '';
    try {
      await call('Accounts/WhoAmI');
    } catch (error) {
      byId('login-problem').textContent = error.message;
      password.focus();
      return;
    }
    byId('logout').textContent = `Log out ${user.value}`;
    byId('logout').hidden = false;
    showForm(false);
    all('nav [aria-current=page]')[0].focus();
    onLoggedIn();
  });
  byId('logout').addEventListener('click', logOut);
}

/** logOut loads the page again, which forgets the password and everything that the user has seen. */
const logOut = () => location.reload();

function showForm(shown) {
  byId('login').hidden = !shown;
  for (const element of all('main, nav, #pause')) element.hidden = shown;
}
