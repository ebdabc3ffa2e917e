import { randomBytes } from 'node:crypto';
import { setImmediate } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { createKeyring } from '@lockstep/seal/keyring';
import { expect, test } from 'vitest';
import { ClientHeldValueEncryptor, type KeyringSource } from '../client-held-value-encryptor.ts';
import { RequestAuditor } from './request-auditor.ts';

setFlagsFromString('--expose-gc');
const collectGarbage: () => void = runInNewContext('gc');

test('the auditor and the encryptor of client-held values release their keys when the node is sealed', async () => {
  const barrier: { state: KeyringSource['barrier']['state'] } = { state: { state: 'sealed' } };
  const unseal = (): WeakRef<object> => {
    barrier.state = { state: 'unsealed', keyring: createKeyring({ clusterId: 'c', nowMs: 0, random: randomBytes }) };
    return new WeakRef(barrier.state.keyring);
  };
  const keyring = unseal();
  const unused = (): Promise<void> => Promise.reject(new Error('this test writes no audit line'));
  const lines = {
    record: unused,
    reopen: unused,
    close: unused,
    failures: { request: 0, response: 0 },
    waitingCount: 0,
  };
  const auditor = new RequestAuditor({ lines, sealController: { barrier } });
  const encryptor = new ClientHeldValueEncryptor({ barrier }, 'token');
  auditor.fingerprint('secret');
  encryptor.open(encryptor.seal(Buffer.from('secret')));
  barrier.state = { state: 'sealed' };
  // A weak reference keeps its target alive until the current task ends.
  await setImmediate();
  collectGarbage();
  expect(keyring.deref()).toBeUndefined();
  expect(() => auditor.fingerprint('secret')).toThrow('sealed');
  expect(() => encryptor.seal(Buffer.from('secret'))).toThrow('sealed');
});
