// A developer's daily work with `kv`. Each test of an error or a warning also follows the step that it names.
import { existsSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { startTestNode } from '@lockstep/test/support/cluster/test-cluster';
import { grantPolicy } from '@lockstep/test/support/tenants.fixture';
import { afterAll, describe, expect, test } from 'vitest';
import { type CliResult, createTerminal, runCli } from '../../program/run-cli.fixture.ts';
import type { Terminal } from '../../program/terminal.ts';

const node = await startTestNode({ hasKv: true });
afterAll(() => node.close());
const root = node.client;

function lockstep(line: string, { environment, ...terminal }: Partial<Terminal> = {}): Promise<CliResult> {
  const variables = { PATH: process.env['PATH'], VAULT_ADDR: node.http, VAULT_TOKEN: node.rootToken, ...environment };
  return runCli(line, { ...createTerminal(node.folder, variables), ...terminal });
}

const withStdin = (text: string): Partial<Terminal> => ({ readStdin: async () => text });
const readFields = (name: string): Promise<unknown> => root.read(`secret/data/${name}`, 'data.data');
const writeFields = (name: string, data: object): Promise<unknown> => root.write(`secret/data/${name}`, { data });

/** Runs the command that a message suggests, and requires it to succeed. */
async function follow({ err }: CliResult, start: string): Promise<CliResult> {
  const result = await lockstep(new RegExp(`lockstep (${start} [^;\\n]+)`).exec(err)?.[1] ?? err);
  expect(result.code, result.err).toBe(0);
  return result;
}

async function createReader(name: string, rules: { readonly [path: string]: string }): Promise<Partial<Terminal>> {
  const policy = Object.entries(rules).map(
    ([path, capabilities]) => `path "secret/${path}" { capabilities = ${JSON.stringify(capabilities.split(' '))} }`,
  );
  return { environment: { VAULT_TOKEN: (await grantPolicy(root, name, policy.join('\n'))).token } };
}

describe('kv put', () => {
  test('expands references from the file alone, and names their fields', async () => {
    const input = withStdin('APP=Shop\nSENDER="${APP}"\nMODE=${MODE:-test}');
    const { err } = await lockstep('kv put secret/expanded -', { ...input, environment: { APP: 'a', MODE: 'a' } });
    expect(err).toBe(`Expanded the references in SENDER, which will follow later changes.
Expanded the references in MODE, which will not follow later changes.
`);
    expect(await readFields('expanded')).toEqual({ APP: 'Shop', SENDER: 'Shop', MODE: 'test' });
  });

  test('stores nothing for other expressions, until the suggested option keeps them as written', async () => {
    const input = withStdin('A=1\nB=${A}\nexport TOKEN=$(echo a)\nDATA=${HOME}/data');
    const { code, err } = await lockstep('kv put secret/refused -', input);
    expect([code, await root.status('GET', 'secret/data/refused')]).toEqual([1, 404]);
    await lockstep(`kv put ${/--literal=\S+/.exec(err)?.[0]} secret/refused -`, input);
    expect(await readFields('refused')).toEqual({ A: '1', B: '1', TOKEN: '$(echo a)', DATA: '${HOME}/data' });
  });

  test('expands nothing in JSON, an argument or a single value', async () => {
    await lockstep('kv put secret/literal - B=${A}', withStdin('{"A":"$(a)"}'));
    await lockstep('kv patch secret/literal C=-', withStdin('${A}'));
    expect(await readFields('literal')).toEqual({ A: '$(a)', B: '${A}', C: '${A}' });
  });

  test('prompts for each value on a terminal, and refuses an empty answer', async () => {
    await lockstep('kv put secret/typed A=- B=-', { promptHidden: async (question) => question.slice(0, 10) });
    expect(await readFields('typed')).toEqual({ A: 'Value of A', B: 'Value of B' });
    expect((await lockstep('kv patch secret/typed A=-', { promptHidden: async () => '' })).err).toContain('write A= ');
    await lockstep('kv patch secret/typed A=');
    expect(await readFields('typed')).toHaveProperty('A', '');
  });

  test.each([
    ['key\n', true],
    ['key\r\n', true],
    ['key', false],
    ['first\nsecond\n', false],
  ])('keeps the bytes %j of a file, with a warning: %s', async (text, hasWarning) => {
    const file = join(node.folder, 'key.txt');
    writeFileSync(file, text);
    const { err } = await lockstep(`kv put secret/piped KEY=@${file}`);
    expect([await readFields('piped'), err.includes('KEY keeps the line end')]).toEqual([{ KEY: text }, hasWarning]);
  });

  test.each(['subkeys', 'data'])('names the dropped fields with access to %s, and how to undo that', async (kind) => {
    const user = await createReader(kind, { 'data/*': 'update', [`${kind}/+`]: 'read update' });
    await writeFields(kind, { PORT: '1', KEY: 'sesame', URL: '' });
    const result = await lockstep(`kv put secret/${kind} PORT=2`, user);
    expect(result.err).toContain('version 2 lacks KEY, URL.');
    await follow(result, 'kv rollback');
    expect(await readFields(kind)).toEqual({ PORT: '1', KEY: 'sesame', URL: '' });
  });

  test('tells a client that cannot read nothing about the earlier version', async () => {
    await writeFields('blind', { A: '1' });
    const writer = await createReader('blind', { 'data/*': 'update' });
    expect(await lockstep('kv put secret/blind B=1', writer)).toMatchObject({ code: 0, err: '' });
  });
});

const importUrl = (name: string): Promise<CliResult> =>
  lockstep(`kv put secret/${name} -`, withStdin('PASSWORD=sesame\nDB=db://a:${PASSWORD}@b\nTEXT=\\${PASSWORD}'));

describe('references', () => {
  test.each([
    ['patch', 'patch'],
    ['rw', 'read update'],
  ])('follow kv patch by the method %s, which cannot remove their field', async (name, capabilities) => {
    const user = await createReader(name, { 'data/*': capabilities });
    await importUrl(name);
    expect((await lockstep(`kv patch secret/${name} PASSWORD=p@ss/w#rd`, user)).err).toMatch(/followed.*: DB\n$/);
    expect(await lockstep(`kv patch --remove-data=PASSWORD secret/${name}`, user)).toMatchObject({
      code: 2,
      err: expect.stringContaining('DB refers to PASSWORD, which this write removes'),
    });
    expect(await readFields(name)).toEqual({
      PASSWORD: 'p@ss/w#rd',
      DB: 'db://a:p%40ss%2Fw%23rd@b',
      TEXT: '${PASSWORD}',
    });
  });

  test('return with a rollback that reads and writes the version', async () => {
    await importUrl('reverted');
    await writeFields('reverted', { A: '1' });
    const user = await createReader('reverted', { 'data/*': 'read update', 'rollback/*': 'deny' });
    await lockstep('kv rollback --version=1 secret/reverted', user);
    await lockstep('kv patch secret/reverted PASSWORD=new');
    expect(await readFields('reverted')).toHaveProperty('DB', 'db://a:new@b');
  });

  test('are expanded once in a version 1 mount, with a note', async () => {
    await root.write('sys/mounts/plain', { type: 'kv' });
    expect((await lockstep('kv put plain/app -', withStdin('A=1\nB=${A}'))).err).toContain('B, which will not follow');
    expect(await root.read('plain/app', 'data')).toEqual({ A: '1', B: '1' });
  });

  test('cannot set a value that a policy forbids, and that policy still allows other writes', async () => {
    const rule = 'capabilities = ["read", "update"] allowed_parameters = { data = [{ A = "1" }], "*" = [] }';
    const { token } = await grantPolicy(root, 'fixed', `path "secret/data/fixed" { ${rule} }`);
    await writeFields('fixed', { A: '0' });
    const put = async (more: object): Promise<number> =>
      (await node.call('POST', 'secret/data/fixed', { token, body: { data: { A: '1' }, ...more } })).status;
    expect([await put({}), await put({ references: { A: 'other' } })]).toEqual([200, 403]);
  });
});

test('kv list -r names a denied subfolder, and lists the others', async () => {
  for (const name of ['tree/open/a', 'tree/closed/b']) await writeFields(name, { A: '1' });
  const lister = await createReader('tree', { 'metadata/tree/*': 'list', 'metadata/tree/closed/*': 'deny' });
  expect(await lockstep('kv list -r secret/tree', lister)).toEqual({
    code: 0,
    out: 'Keys\n----\nopen/a\n',
    err: expect.stringContaining('omits secret/metadata/tree/closed/'),
  });
});

test('kv get --format=env refuses a value that loaders would misread, until its reader is named', async () => {
  await lockstep("kv put secret/misread NOTE=it's中$hunter");
  expect(await lockstep('kv get --format=env secret/misread')).toMatchObject({
    code: 1,
    out: '',
    err: expect.stringMatching(/^Error: (?!.*hunter).*NOTE; set --reader/s),
  });
  const { out } = await lockstep('kv get --format=env --reader=python-dotenv secret/misread');
  expect(out).toBe(`NOTE="it's中$hunter"\n`);
});

describe('reserved variables', () => {
  const fields = 'ENV=test PYTHONUNBUFFERED=1 JAVA_OPTS=-Xmx1g NODE_OPTIONS=--no-warnings';

  test('one warning names them all, and its command removes them', async () => {
    const result = await lockstep(`kv put secret/pruned ${fields}`);
    expect(result.err).toContain('secret/pruned has JAVA_OPTS, NODE_OPTIONS, which are reserved');
    await follow(result, 'kv patch');
    expect((await lockstep('kv get --format=env secret/pruned')).out).toBe('ENV=test\nPYTHONUNBUFFERED=1\n');
  });

  test('kv get --format=env needs a consent, which covers one path on one cluster until it is removed', async () => {
    for (const name of ['tuned', 'other']) await lockstep(`kv put secret/${name} ${fields}`);
    const print = (name: string): Promise<CliResult> => lockstep(`kv get --format=env secret/${name}`);
    await lockstep('consent add --address=https://127.0.0.2 secret/tuned JAVA_OPTS NODE_OPTIONS');
    await lockstep('consent add --namespace=team secret/tuned JAVA_OPTS NODE_OPTIONS');
    const refusal = await print('tuned');
    expect(refusal).toMatchObject({ code: 1, out: '' });
    await follow(refusal, 'consent add');
    expect((await print('tuned')).out).toContain('JAVA_OPTS=-Xmx1g\n');
    expect((await print('other')).code).toBe(1);
    expect((await lockstep(`kv put secret/tuned ${fields}`)).err).toBe('');
    expect((await lockstep('consent remove secret/tuned JAVA_OPT')).code).toBe(1);
    expect((await lockstep('consent list')).out).toContain('JAVA_OPTS');
    await lockstep('consent remove secret/tuned JAVA_OPTS');
    expect((await print('tuned')).err).toContain('would set JAVA_OPTS, which is reserved');
  });
});

describe('versions', () => {
  test('kv rollback says why a version is unavailable, and names a step that helps', async () => {
    await lockstep('kv metadata put --max-versions=10 secret/old');
    for (let number = 1; number <= 12; number++) await writeFields('old', { A: String(number) });
    await lockstep('kv delete --versions=4 secret/old');
    await lockstep('kv destroy --versions=5 secret/old');
    const rollBack = (version: number): Promise<CliResult> => lockstep(`kv rollback --version=${version} secret/old`);
    for (const [version, reason] of [
      [1, 'is no longer kept, and the oldest version is 3'],
      [5, 'was destroyed'],
      [13, 'does not exist'],
    ] as const) {
      const result = await rollBack(version);
      expect([result.code, result.err.includes(reason), result.err.includes('undelete')]).toEqual([2, true, false]);
      await follow(result, 'kv history');
    }
    expect((await follow(await lockstep('kv get --version=1 secret/old'), 'kv history')).err).toContain(
      'before 3 are no',
    );
    expect(await lockstep('kv undelete --versions=1,3,5 secret/old')).toMatchObject({
      code: 0,
      err: expect.stringContaining('not restored, because they are destroyed or not kept: 1, 5.'),
    });
    expect((await lockstep('kv undelete --versions=1 secret/typo')).err).toContain('not restored');
    await follow(await rollBack(4), 'kv undelete');
    expect((await rollBack(4)).code).toBe(0);
  });

  test('kv history names the changed fields, and no values', async () => {
    for (const data of [{ A: 'sesame', B: '1' }, { A: 'gone' }, { A: 'other', C: '1' }, { A: 'other', C: '1' }])
      await writeFields('history', data);
    await lockstep('kv delete --versions=2 secret/history');
    const { out } = await lockstep('kv history secret/history');
    expect(
      out
        .replaceAll(/ +\S+Z +\S+ +/g, ' ')
        .split('\n')
        .slice(-5),
    ).toEqual([
      '4 none',
      '3 added C; changed A; removed B (since version 1)',
      '2 (this version was deleted later)',
      '1 added A, B',
      '',
    ]);
    expect(JSON.parse((await lockstep('kv history --limit=1 --format=json secret/history')).out)).toMatchObject([
      { version: 4, compared_with: 3, changes: { changed: [] } },
    ]);
    const lister = await createReader('lister', { 'metadata/*': 'read' });
    expect((await lockstep('kv history secret/history', lister)).out).toContain('may not read');
  });

  test('kv diff compares versions or secrets, and shows values only on request', async () => {
    await writeFields('staging', { KEY: 'sesame', SAME: 'equal', OLD: '1' });
    await writeFields('staging', { KEY: 'sesame\n', SAME: 'equal' });
    await writeFields('production', { KEY: 'live', SAME: 'equal', EXTRA: '1' });
    const diff = async (args: string): Promise<string> => (await lockstep(`kv diff ${args}`)).out;
    expect(await diff('secret/staging')).toMatch(/KEY +changed\nOLD +removed\n/);
    expect(await diff('secret/staging secret/production')).toMatch(/EXTRA +only in secret\/production\nKEY +differs\n/);
    expect((await diff('secret/staging')) + (await diff('--format=json secret/staging'))).not.toContain('sesame');
    expect(await diff('--show-values --from=2 --to=1 secret/staging')).toMatch(/"sesame\\n" +"sesame"/);
    expect(await diff('--show-values secret/staging secret/production')).not.toContain('equal');
    await follow(await lockstep('kv diff --from=7 secret/staging'), 'kv history');
    expect((await lockstep('kv diff secret/production')).err).toContain('has no version before 1');
  });
});

describe('kv edit', () => {
  /** Runs a shell script as the editor. `$1` is the file, and `$log` a file for the script's own use. */
  async function edit(name: string, script: string, terminal: Partial<Terminal> = {}) {
    const folder = mkdtempSync(join(node.folder, 'editor-'));
    const log = join(folder, 'log');
    writeFileSync(join(folder, 'editor'), `log=${log}\necho "$1" > ${folder}/file\n${script}`);
    const result = await lockstep(`kv edit secret/${name}`, {
      ...terminal,
      environment: { EDITOR: `sh ${folder}/editor` },
    });
    expect(existsSync(dirname(readFileSync(join(folder, 'file'), 'utf8')))).toBe(false);
    return { ...result, log: existsSync(log) ? readFileSync(log, 'utf8') : '' };
  }
  const replace = (pattern: string): string => `text=$(sed '${pattern}' "$1"); printf '%s\\n' "$text" > "$1"`;

  test('asks before it leaves the old password in a URL', async () => {
    await writeFields('copied', { PASSWORD: 'first', URL: 'db://app:first@db' });
    const script = replace('s/PASSWORD=first/PASSWORD=second/');
    expect(await edit('copied', script)).toMatchObject({ code: 1, err: expect.stringContaining('--copies=follow') });
    await edit('copied', script, { prompt: async () => 'follow' });
    expect(await readFields('copied')).toEqual({ PASSWORD: 'second', URL: 'db://app:second@db' });
  });

  test('saves the changes from a private file, and keeps the other values exactly', async () => {
    const kept = { PEM: 'a\nb\n', HASH: "$2y$'${X}\\", SPACE: ' a ', EMPTY: '' };
    await writeFields('edited', { ...kept, PORT: '1', OLD: '1' });
    const script = `ls -ld "\${1%/*}" "$1" > $log; ${replace('s/PORT=1/PORT=2/; s/OLD=1/NEW=${PORT:-3}/')}`;
    const { out, log } = await edit('edited', script);
    expect(out).toBe('Success! Saved version 2 of secret/edited: added NEW; changed PORT; removed OLD\n');
    expect(log).toMatch(/^drwx------.*\n-rw-------/);
    expect(await readFields('edited')).toEqual({ ...kept, PORT: '2', NEW: '2' });
  });

  test.each([
    ['env', '', 'DB="db://a:${PASSWORD}@b"'],
    ['json', ' --json', '"$reference": "db://a:${PASSWORD}@b"'],
  ])('shows and changes a reference as %s, and names the fields that followed', async (name, option, shown) => {
    await importUrl(name);
    const { log, err } = await edit(name + option, `cat "$1" > $log; ${replace('s/sesame/new/')}`);
    expect(log).toContain(shown);
    expect(err).toMatch(/followed.*: DB\n$/);
    await edit(name + option, replace('s/@b/@c/'));
    await lockstep(`kv patch secret/${name} PASSWORD=last`);
    expect(await readFields(name)).toEqual({ PASSWORD: 'last', DB: 'db://a:last@c', TEXT: '${PASSWORD}' });
  });

  test('removes a reference that is replaced with its value', async () => {
    await importUrl('unlinked');
    await edit('unlinked', replace('s/a:.{PASSWORD}/a:sesame/'));
    await lockstep('kv patch secret/unlinked PASSWORD=new');
    expect(await readFields('unlinked')).toHaveProperty('DB', 'db://a:sesame@b');
  });

  test.each([
    ['s/sesame/${DB}/', 'the references form a cycle through DB, PASSWORD'],
    ['/^PASSWORD/d', 'DB refers to PASSWORD, which this write removes'],
  ])('refuses the edit %s', async (pattern, message) => {
    await importUrl('broken');
    expect(await edit('broken', replace(pattern))).toMatchObject({ code: 1, err: expect.stringContaining(message) });
  });

  test('uses JSON for other types, and creates a missing secret', async () => {
    await lockstep('kv put secret/typed-json -', withStdin('{"id":9007199254740993,"text":"a"}'));
    await edit('typed-json', replace('s/"a"/"b"/'));
    expect((await root.call('GET', 'secret/data/typed-json')).text).toContain('{"id":9007199254740993,"text":"b"}');
    await edit('created', 'echo A=1 >> "$1"');
    expect(await readFields('created')).toEqual({ A: '1' });
  });

  test.each([
    ['true', 0],
    [': > "$1"', 1],
    ['echo A=2 > "$1"; exit 1', 1],
    ['echo sesame >> "$1"', 1],
  ])('writes nothing after the editor %s', async (script, code) => {
    await root.send('DELETE', 'secret/metadata/unsaved');
    await writeFields('unsaved', { A: '1' });
    expect(await edit('unsaved', script)).toMatchObject({ code, err: expect.not.stringContaining('sesame') });
    expect(await root.read('secret/metadata/unsaved', 'data.current_version')).toBe(1);
  });

  test('returns to the editor after a mistake and after a concurrent write, and loses no change', async () => {
    await writeFields('raced', { A: '1', B: '1' });
    const script = `echo >> $log; case $(($(wc -l < $log))) in 1) ${replace('s/A=1/A=2/')}; echo typo >> "$1";; 2) ${replace('/typo/d')};; esac`;
    let questions = 0;
    const prompt = async (): Promise<string> => {
      if (++questions === 1) await writeFields('raced', { A: '1', B: '2' });
      return 'yes';
    };
    const { code, err } = await edit('raced', script, { prompt });
    expect([code, questions]).toEqual([0, 2]);
    expect(err).toContain('someone has written version 2 meanwhile (changed B)');
    expect(await readFields('raced')).toEqual({ A: '2', B: '2' });
  });

  test.each([
    ['replaced the secret meanwhile (changed KEY)', 'metadata', { KEY: 'rotated' }],
    ['deleted the secret meanwhile', 'metadata', undefined],
    ['deleted the secret meanwhile', 'data', undefined],
  ])('restores no old value after someone has %s, at %s', async (message, folder, replacement) => {
    await root.send('DELETE', 'secret/metadata/leaked');
    await writeFields('leaked', { KEY: 'leaked', PORT: '1' });
    const script = `echo >> $log; case $(($(wc -l < $log))) in 1) ${replace('s/PORT=1/PORT=2/')}; echo typo >> "$1";; 2) ${replace('/typo/d')};; esac`;
    let questions = 0;
    const prompt = async (): Promise<string> => {
      if (++questions > 1) return 'yes';
      await root.send('DELETE', `secret/${folder}/leaked`);
      if (replacement !== undefined) await writeFields('leaked', { ...replacement, PORT: '1' });
      return 'yes';
    };
    const { code, err } = await edit('leaked', script, { prompt });
    expect([code, questions, err]).toEqual([0, 2, expect.stringContaining(`someone has ${message}`)]);
    expect(await readFields('leaked')).toEqual({ ...replacement, PORT: '2' });
  });
});
