import type { OutsideRequest } from '@lockstep/contract/outside-request';
import type { OldVault } from '@lockstep/engine-system/forwarding/facts.generated';
import { outsideFetch } from '../../outside-fetch.ts';
import { forwardedAnswerBytesMax } from './limits.ts';

/** Header that marks forwarded requests, to detect forwarding loops. */
export const forwardedHeader = 'x-lockstep-forwarded';

/**
 * Sends a request to the old Vault, bounded by its configured timeout and by `signal`.
 *
 * @param target - Path and query, relative to `/v1/`.
 * @throws {LockstepError} `unavailable` if there is no response.
 */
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
