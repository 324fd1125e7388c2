// The switch between light and dark. The page follows the system until somebody uses the switch.
import { byId } from './dom.js';

export function startTheme() {
  const systemIsDark = matchMedia('(prefers-color-scheme: dark)');
  const { dataset } = document.documentElement;
  const isDark = () => (dataset.theme ? dataset.theme === 'dark' : systemIsDark.matches);
  const label = () => {
    byId('theme').textContent = isDark() ? 'Light theme' : 'Dark theme';
  };
  byId('theme').addEventListener('click', () => {
    dataset.theme = isDark() ? 'light' : 'dark';
    label();
  });
  systemIsDark.addEventListener('change', label);
  label();
}
