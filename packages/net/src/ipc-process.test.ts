import { expect, onTestFinished, test } from 'vitest';
import { IpcProcess } from './ipc-process.ts';

function createProcess(timeoutMs: number): IpcProcess<{ action: unknown }, string> {
  const main = new URL('./ipc-process.fixture.ts', import.meta.url);
  const child = new IpcProcess<{ action: unknown }, string>({ main, args: [], env: {}, timeoutMs });
  onTestFinished(() => child.stop());
  return child;
}

test('reports each failure, and starts a new process for the next request', async () => {
  const child = createProcess(60_000);
  expect(await child.send({ action: 'exit' })).toEqual({ kind: 'exit', code: 3, signal: null });
  expect(await child.send({ action: Symbol('not serializable') })).toMatchObject({ kind: 'error' });
  const hung = child.send({ action: 'hang' });
  child.stop();
  expect(await hung).toEqual({ kind: 'stopped' });
  expect(await child.send({ action: 'echo' })).toEqual({ kind: 'response', response: 'echo' });
});

test('ends a request at its timeout', async () => {
  expect(await createProcess(1).send({ action: 'hang' })).toEqual({ kind: 'timeout' });
});
