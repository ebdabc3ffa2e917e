// Finds the other members of a stored token's cluster, to which the token may also be sent.
import { getObjectArrayField } from '@lockstep/contract/json';
import { type ApiClient, createApiClient } from './api.ts';
import { CliError } from '../program/failure.ts';
import { type GlobalOptions, namesAddress, resolveClientSettings } from './settings.ts';
import type { Terminal } from '../program/terminal.ts';
import { includesAddresses } from './token-source.ts';
import { listRecordedAddresses, openTokenStore, recordAddresses } from './token-store.ts';

/** Limits the delay of a command for another cluster while the token's cluster is down. */
const membersTimeoutMs = 3_000;

/**
 * Returns the addresses of the members that have proven the cluster's keys, or none if the server does not tell.
 * A server that is reached over TLS yields no address without it.
 */
export async function listMemberAddresses(api: ApiClient): Promise<readonly string[]> {
  try {
    const anonymous = api.forLookup().withToken(undefined).inNamespace('/').withTimeout(membersTimeoutMs);
    const { data } = await anonymous.call('read', 'sys/health', { members: true, standbyok: true });
    const pattern = api.address.startsWith('http:') ? /^https?:\/\/[^\s,]+$/ : /^https:\/\/[^\s,]+$/;
    return getObjectArrayField(data, 'members').flatMap(({ api_address: address, keys_proven: isProven }) =>
      isProven === true && typeof address === 'string' && pattern.test(address) ? address : [],
    );
  } catch (error) {
    if (error instanceof CliError) return [];
    throw error;
  }
}

/**
 * If a command's address is not recorded for the stored token, asks the token's cluster whether it is that of a member
 * that has joined since the login, and records it if so. The command's address is never asked.
 */
export async function learnNewMember(options: GlobalOptions, terminal: Terminal): Promise<void> {
  try {
    const { address, context, skipVerify, preview, tokenSource } = resolveClientSettings(
      { ...options, ignoresStoredToken: true },
      terminal,
    );
    if (context !== undefined || skipVerify || preview !== undefined || tokenSource.kind !== 'none') return;
    if (!namesAddress(options, terminal)) return;
    // This check spares most commands a second run of the token helper.
    const recorded = listRecordedAddresses(terminal.homeDirectory);
    if (recorded.every((list) => includesAddresses(list, address))) return;
    const stored = openTokenStore(terminal, undefined, address).read();
    if (stored?.address === undefined || includesAddresses(stored.address, address)) return;
    const own = resolveClientSettings({ ...options, address: stored.address, ignoresStoredToken: true }, terminal);
    // The command's headers and TLS name are meant for its own address.
    const members = await listMemberAddresses(createApiClient({ ...own, gateway: undefined, serverName: undefined }));
    if (includesAddresses(members.join(), address)) recordAddresses(terminal.homeDirectory, stored.token, members);
  } catch (error) {
    // The command reports invalid settings, and why it sends no token.
    if (!(error instanceof CliError)) throw error;
  }
}
