// What the invitations of hosts and users share.
import { type Address, parseAddress } from '@lockstep/client/addresses';
import type { JsonObject } from '@lockstep/client/client';
import type { HostInvitation } from '@lockstep/reports/service-reports';
import { decodeReport } from '../../access/reports/read-report.ts';
import type { CommandSession } from '../../program/command.ts';
import { createLocalError } from '../../program/failure.ts';
import type { GlobalOptions } from '../../connection/settings.ts';
import { defaultPort, isSameAddress } from '../../connection/token-source.ts';
import type { InvitingCluster } from './enrollment-token.ts';
import { describeTrust } from './token-trust.ts';

/** A response of `team add` has no members unless it is an invitation. */
type MemberList = Partial<Pick<HostInvitation, 'members'>>;

/** Creates an invitation, and describes how its recipient connects. `addresses` replace those of the members. */
export async function requestInvitation<Response extends MemberList>(
  { api, settings }: CommandSession,
  path: string,
  fields: JsonObject,
  addresses: readonly string[] | undefined,
): Promise<{ readonly response: Response; readonly cluster: InvitingCluster }> {
  if (settings.wrapTtl !== undefined)
    throw createLocalError('invite does not support --wrap-ttl', 'An invitation already works only once.');
  const given = addresses?.map((address) => requireAddress(address).text);
  const own = requireAddress(settings.preview === undefined ? await api.selectAddress() : api.address);
  const trust = await describeTrust(settings, own);
  const response = decodeReport<Response>(await api.call('write', path, fields));
  // The members' own addresses would bypass a gateway.
  const usesGateway = own.pathPrefix !== '' || settings.gateway !== undefined;
  const chosen = given ?? (usesGateway ? [own.text] : undefined);
  const regions = chosen === undefined ? selectRegions(response, own) : [['', chosen] as const];
  return { response, cluster: { regions, namespace: api.namespace.slice(0, -1), trust } };
}

/**
 * Uses the members' addresses, unless this client reaches the cluster through a load balancer.
 * Its own region comes first.
 */
function selectRegions({ members = [] }: MemberList, own: Address): InvitingCluster['regions'] {
  const usable = members.filter(({ address }) => address.startsWith(own.isPlain ? 'http://' : 'https://'));
  const isLoopback = /^(localhost|127(\.\d+){3}|::1)$/.test(own.host);
  const near = usable.find(({ address }) => isSameAddress(address, own.text)) ?? (isLoopback ? usable[0] : undefined);
  if (near === undefined) return [['', [own.text]]];
  const hasRegions = usable.every(({ region }) => region !== '');
  const regions = Map.groupBy([...new Set([near, ...usable])], ({ region }) => (hasRegions ? region : ''));
  return [...regions].map(([region, list]) => [region, list.map(({ address }) => address)]);
}

export function requireAddress(text: string): Address {
  try {
    return parseAddress(text, defaultPort);
  } catch (error) {
    throw error instanceof TypeError ? createLocalError(error.message) : error;
  }
}

export function requireNoConnectionOptions(commandName: string, options: GlobalOptions): void {
  const { namespace, ns, tlsSkipVerify, clientCert, clientKey, wrapTtl } = options;
  if (tlsSkipVerify === true || (namespace ?? ns ?? clientCert ?? clientKey ?? wrapTtl) !== undefined)
    throw createLocalError(
      `${commandName} takes its connection settings from the invitation`,
      'Only --address and --ca-cert can replace them.',
    );
}
