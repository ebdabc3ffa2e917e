import { spawnSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import { extractShellScript, getBlockScript, listBlocks } from './page-commands.ts';

const fence = '```';
const page = (block: string): string =>
  `text\n\n${fence}sh\n${block}\n${fence}\n\n${fence}txt\nnot a command\n${fence}\n`;
const run = (block: string): ReturnType<typeof spawnSync> =>
  spawnSync('bash', ['-c', extractShellScript(page(block))], { encoding: 'utf8' });

describe('documentation commands', () => {
  it('fail when any of them does', () => {
    expect(run('false\ntrue').status).toBe(1);
    expect(run('echo "$unset"').status).not.toBe(0);
  });

  it('fail if the output differs from the documented output', () => {
    const { status, stderr } = run('echo one   # prints: two');
    expect([status, String(stderr)]).toEqual([1, 'printed: one, not: two\n']);
  });

  it('fail unless they exit with the documented code', () => {
    expect([0, 1, 2].map((code) => run(`(exit ${code})   # exits with 2`).status)).toEqual([1, 1, 0]);
  });

  it('come only from sh blocks and share one shell', () => {
    expect(run(`export A="it's"\n${fence}\n\n${fence}sh\necho "$A"   # prints: it's`).status).toBe(0);
  });
});

describe.each([
  ['a page', extractShellScript],
  ['a block', (text: string): string => listBlocks(text).map(getBlockScript).join('\n')],
])('the sample output of %s', (_name, getScript) => {
  function check(block: string, sample: string, { between = 'It prints:', after = '' } = {}): ReturnType<typeof run> {
    const text = `${fence}sh\n${block}\n${fence}\n${between}\n${fence}text\n${sample}\n${fence}\n${page(after)}`;
    return spawnSync('bash', ['-c', getScript(text)], { encoding: 'utf8' });
  }

  it.each([
    ['3 voters', '2 voters'],
    ['one', 'one\ntwo'],
    ['one\ntwo', 'two\none'],
    ['one', ''],
    ['a.c', 'abc'],
    ['a … c', 'a b\nb c'],
    ['…\nhealthy', 'unhealthy'],
    ['expires in 1h', 'expires in never'],
    ['Containment RrPbxvSCLN', 'Something RrPbxvSCLN'],
  ])('%j rejects %j', (sample, output) => {
    const { status, stderr } = check(`echo "${output}"`, sample);
    expect([status, stderr]).toEqual([1, `The output:\n${output}\ndiffers from the sample:\n${sample}\n`]);
  });

  it.each([
    ["it's   (a) [b]*", "  it's (a)  [b]*\n"],
    ['…\nuser v-…\n…\nend', 'user v-shop\na\nb\nend'],
    ['RrPbxvSCLN at 2027-05-03 14:10 UTC', 'a-cdefghij at 2028-01-01 09:00 UTC'],
    ['2027-05-03T14:10:00.123Z for 1h (12 KiB)', '2028-01-01T09:00:01Z for 59m 59s (900 bytes)'],
    ['0.1.0-rc.2 at index 120.', '1.0.0 at index 7.'],
  ])('%j accepts %j', (sample, output) => {
    expect(check(`printf %s "${output}"`, sample)).toMatchObject({ status: 0, stdout: output, stderr: '' });
  });

  it('includes errors, and keeps variables and background processes', () => {
    expect(check('echo a; echo b >&2; sleep 600 & pid=$!', 'a\nb', { after: 'kill $pid' }).status).toBe(0);
  });

  it('does not wait for a daemon', () => {
    const { stdout } = check('sleep 60 < /dev/null > /dev/null 2>&1 & echo $!', '…');
    expect(process.kill(Number.parseInt(String(stdout), 10))).toBe(true);
  });

  it('does not hide a failed command', () => {
    expect(check('echo a; false; true', 'a')).toMatchObject({ status: 1, stderr: 'a\n' });
  });

  it('is not taken from the next section', () => {
    expect(check('echo a', 'b', { between: '## Errors' }).status).toBe(0);
  });
});
