import { expect, it } from 'vitest';
import { appendToList } from './edit-definition-file.ts';

const append = (text: string): string => appendToList('lockstep.yaml', text, ['services', 'a', 'env_from'], 's/new');
const added = 'services:\n  a:\n    env_from: [s/new]\n';

it.each([
  ['no text', '', added],
  ['only a comment without a line end', '# ours', `# ours\n${added}`],
  ['a document marker', '---\n', `---\n${added}`],
  ['another section', 'mounts: {}\n# end\n', `mounts: {}\n${added}# end\n`],
  ['an empty section', 'services: # all\n', 'services: # all\n  a:\n    env_from: [s/new]\n'],
  ['an empty map', 'services: {}\n', 'services: {a: { env_from: [s/new] }}\n'],
  [
    'another service, four spaces and CRLF',
    'services:\r\n    b:\r\n        peers: [ x ]  # x\r\n\r\n# next\r\nmounts: {}\r\n',
    'services:\r\n    b:\r\n        peers: [ x ]  # x\r\n    a:\r\n        env_from: [s/new]\r\n\r\n# next\r\nmounts: {}\r\n',
  ],
  [
    'a template at its end',
    'services:\n  a:\n    template: |\n      one\n\n      # two\n',
    'services:\n  a:\n    template: |\n      one\n\n      # two\n    env_from: [s/new]\n',
  ],
  [
    'an alias at its end',
    'services:\n  b: &b { x: y }\n  c: *b',
    'services:\n  b: &b { x: y }\n  c: *b\n  a:\n    env_from: [s/new]\n',
  ],
  [
    'a list in one line',
    'services:\n  a:\n    env_from: ["s/a", ] # c\n',
    'services:\n  a:\n    env_from: ["s/a", s/new, ] # c\n',
  ],
  [
    'a list in lines',
    'services:\n  a:\n    env_from:\n    - s/a # c\n',
    'services:\n  a:\n    env_from:\n    - s/a # c\n    - s/new\n',
  ],
  [
    'one path for a list',
    'services:\n  a:\n    env_from: s/a # c\n',
    'services:\n  a:\n    env_from: [s/a, s/new] # c\n',
  ],
])('only inserts text into a file with %s', (_name, before, after) => {
  expect(append(before)).toBe(after);
});

it.each([
  ['a list that another service shares', 'services:\n  a: { env_from: &l [s/a] }\n  b: { env_from: *l }\n'],
  ['a list that is an alias', 'services:\n  b: { env_from: &l [s/a] }\n  a: { env_from: *l }\n'],
  ['a list that is merged', 'services:\n  b: &b { env_from: [s/a] }\n  a:\n    <<: *b\n'],
])('refuses to change %s', (_name, text) => {
  expect(() => append(text)).toThrow('cannot extend lockstep.yaml');
});
