/** Arguments that cmd.exe would interpret, or that the C runtime would split or change, unless they are quoted. */
export const hostileArguments: readonly string[] = [
  'plain',
  '',
  'two words',
  '--name=a,b;c',
  '&echo>injected',
  '"&echo>injected&"',
  '\\"&echo>injected&\\"',
  'a|b<c>d',
  '(a)^b',
  '!OS!',
  'C:\\folder\\',
  'größe',
];
