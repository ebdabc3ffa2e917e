/** Values that some format would change, or read as syntax, unless they are escaped. */
export const awkwardTexts: readonly string[] = [
  '',
  'no',
  '0123',
  ' a b ',
  '#!a=b:c',
  'a\nb: c\r\n\t\f',
  `"'\\`,
  '\\u0041\\n',
  '$A `a` *a &a %41 +/?@[]{}',
  '\u0001\u007f\u0085\u00a0\u2028\ufeff\uffff',
  'pässwörd 鍵 🔑',
];
