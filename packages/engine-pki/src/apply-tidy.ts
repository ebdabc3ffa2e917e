import type { FactApplyContext } from '@lockstep/contract/engine';
import { assert } from '@lockstep/contract/errors';
import type { WritableState } from '@lockstep/contract/state';
import { removeCertificate } from './apply-certificates.ts';
import type { TidyFact } from './facts.ts';
import { autoTidyKey, certificateStorageKey, tidyStatusKey } from './keys.ts';
import { autoTidyCodec, tidyRunCodec } from './facts.generated.ts';

export function applyTidy(state: WritableState, fact: TidyFact, at: FactApplyContext): undefined {
  if (fact.type === 'certificateRetained') {
    state.wake(certificateStorageKey(fact.serial), fact.untilMs);
    return undefined;
  }
  if (fact.type === 'certificateDeleted') return void removeCertificate(state, fact.serial);
  const { run, serials } = fact;
  assert(run !== undefined, 'the tidy run must be present');
  for (const serial of serials) removeCertificate(state, serial);
  state.put(tidyStatusKey, tidyRunCodec.encode(run));
  if (run.state !== 'running') return scheduleTidy(state, at);
  state.wake(tidyStatusKey, at.timeMs + (run.options?.pauseSeconds ?? 0) * 1000);
  return undefined;
}

/** Schedules the next automatic tidy one interval from now. Does nothing while a tidy is running. */
export function scheduleTidy(state: WritableState, at: FactApplyContext): undefined {
  const last = state.get(tidyStatusKey);
  if (last !== undefined && tidyRunCodec.decode(last).state === 'running') return undefined;
  const stored = state.get(autoTidyKey);
  const settings = stored === undefined ? undefined : autoTidyCodec.decode(stored);
  state.wake(tidyStatusKey, settings?.isEnabled === true ? at.timeMs + settings.intervalSeconds * 1000 : undefined);
  return undefined;
}
