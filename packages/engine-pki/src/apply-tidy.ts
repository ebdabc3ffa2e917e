import type { AppliedAt } from '@lockstep/contract/engine';
import { assert } from '@lockstep/contract/errors';
import type { WritableState } from '@lockstep/contract/state';
import { removeCertificate } from './apply-certificates.ts';
import type { TidyAdvanced } from './facts.ts';
import { autoTidyKey, tidyKey } from './keys.ts';
import { autoTidyCodec, tidyRunCodec } from './facts.generated.ts';

export function applyTidy(state: WritableState, { run, serials }: TidyAdvanced, at: AppliedAt): undefined {
  assert(run !== undefined, 'a tidy that advanced has its state');
  for (const serial of serials) removeCertificate(state, serial);
  state.put(tidyKey, tidyRunCodec.encode(run));
  if (run.state !== 'running') return scheduleTidy(state, at);
  state.wake(tidyKey, at.timeMs + (run.options?.pauseSeconds ?? 0) * 1000);
  return undefined;
}

/** The next tidy comes an interval after the last one ended, or after the setting. A running one goes on. */
export function scheduleTidy(state: WritableState, at: AppliedAt): undefined {
  const last = state.get(tidyKey);
  if (last !== undefined && tidyRunCodec.decode(last).state === 'running') return undefined;
  const stored = state.get(autoTidyKey);
  const settings = stored === undefined ? undefined : autoTidyCodec.decode(stored);
  state.wake(tidyKey, settings?.isEnabled === true ? at.timeMs + settings.intervalSeconds * 1000 : undefined);
  return undefined;
}
