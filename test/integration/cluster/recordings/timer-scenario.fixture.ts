import { certFacts } from '@lockstep/auth/cert/facts.generated';
import { spiffeauthFacts } from '@lockstep/auth/spiffe/facts.generated';
import { spiffeFacts } from '@lockstep/engine-spiffe/facts.generated';

/** Records the facts of timers that found no change. They are built directly, because a recording has no network. */
export async function runTimerScenario(
  record: (path: string, facts: readonly Uint8Array[]) => Promise<void>,
): Promise<void> {
  const refreshMs = 2 ** 42;
  const check = { type: 'bundleChecked', fetchedMs: 1, refreshMs, lastError: 'the endpoint is down' } as const;
  await record('auth/cert/', [certFacts.encode({ type: 'crlChecked', name: 'kept', refreshMs })]);
  await record('auth/spiffe/', [spiffeauthFacts.encode({ ...check, key: 'config' })]);
  await record('spiffe/', [
    spiffeFacts.encode({ ...check, key: 'federation/kept.example' }),
    spiffeFacts.encode({ type: 'issuersChecked', dueMs: refreshMs }),
  ]);
}
