// Searches SECTIONS, which search_index.py writes. This is no module, because browsers load none from a local disk.
'use strict';

const RESULTS_MAX = 20;
const EXCERPT_LENGTH = 200;
const FILLERS = new Set('a an and are do how i in is my of the to'.split(' '));
const SITE = document.currentScript.src;

/** stem gives "replace", "replaces" and "replacing" the same form. */
const stem = (word) => word.replace(/(?<=..)ie[sd]$/, 'y').replace(/(?<=...)(ing|ed|es|e|(?<!s)s)$/, '');

const SYNONYMS = new Map([[stem('node'), 'member']]);

const stemsOf = (text) => (text.toLowerCase().match(/[\p{L}\p{N}]+/gu) ?? []).filter((word) => !FILLERS.has(word)).map(stem);

/** normalize puts a space before each stem, so that a substring search finds the beginnings of words, and phrases. */
const normalize = (text) => stemsOf(text).map((word) => ` ${SYNONYMS.get(word) ?? word}`).join('');

const count = (text, part) => text.split(part).length - 1;

/** score is 0 unless a section has all words. Words in its heading count most, and more so if the heading has few others. */
function score({ heading, text }, phrase) {
  const words = phrase.match(/ \S+/g);
  if (!words.every((word) => heading.includes(word) || text.includes(word))) return 0;
  const density = (part) => count(text, part) / (count(text, part) + 1 + text.length / 2000);
  const inHeading = words.filter((word) => heading.includes(word)).length;
  const inText = words.reduce((sum, word) => sum + density(word), 0);
  return (4 * inHeading + inText) / words.length + 3 * inHeading / (count(heading, ' ') + 1) + 2 * density(phrase);
}

let index;

function search(query) {
  index ??= SECTIONS.map((section) => ({ section, heading: normalize(section.heading), text: normalize(section.text) }));
  const phrase = normalize(query);
  return index.map((entry) => ({ ...entry.section, score: score(entry, phrase) }))
    .filter((found) => found.score > 0)
    .sort((a, b) => b.score - a.score)
    .slice(0, RESULTS_MAX);
}

function excerpt(text, query) {
  const places = [query.toLowerCase(), ...stemsOf(query)].map((part) => text.toLowerCase().indexOf(part));
  const place = places.find((at) => at >= 0) ?? 0;
  const start = text.lastIndexOf(' ', place - EXCERPT_LENGTH / 3) + 1;
  return `${start > 0 ? '… ' : ''}${text.slice(start, start + EXCERPT_LENGTH)} …`;
}

function element(tag, ...children) {
  const created = document.createElement(tag);
  created.append(...children);
  return created;
}

function resultItem({ url, page, heading, text }, query) {
  const link = element('a', `${page} › `, element('b', heading), element('small', excerpt(text, query)));
  link.href = new URL(url, SITE);
  return element('li', link);
}

const input = document.getElementById('search-query');
const results = document.getElementById('search-results');

function showResults() {
  results.hidden = normalize(input.value) === '';
  if (results.hidden) return;
  results.replaceChildren(...search(input.value).map((found) => resultItem(found, input.value)));
  if (!results.firstChild) results.append(element('li', 'No section has all these words.'));
}

input.addEventListener('input', showResults);
input.addEventListener('focus', showResults);
input.addEventListener('keydown', ({ key }) => {
  if (key === 'Enter' && !results.hidden) results.querySelector('a')?.click();
});
document.addEventListener('click', ({ target }) => {
  if (target !== input) results.hidden = true;
});
