import type { OutsideRequest } from '@lockstep/contract/outside-request';
import type { OldVault } from '@lockstep/engine-system/forwarding/facts.generated';
import { outsideFetch } from '../../outside-fetch.ts';
import { forwardedAnswerBytesMax } from './limits.ts';

/** Tells a request that went in a circle. */
export const forwardedHeader = 'x-lockstep-forwarded';

/** A question to the old Vault, within its deadline and the caller's. `target` begins behind `/v1/`. Rejects with `unavailable` where there is no answer. */
export async function askVault(
  vault: Pick<OldVault, 'address' | 'ca' | 'timeoutSeconds'>,
  target: string,
  request: OutsideRequest,
  signal: AbortSignal,
): Promise<Response> {
  return await outsideFetch(
    `${vault.address}/v1/${target}`,
    {
      ...request,
      headers: { 'x-vault-request': 'true', [forwardedHeader]: '1', ...request.headers },
      timeoutMs: vault.timeoutSeconds * 1000,
      answerBytesMax: forwardedAnswerBytesMax,
      ...(vault.ca === '' ? {} : { ca: vault.ca }),
    },
    signal,
  );
}
