import { RequestError } from '@lockstep/client/request-error';
import { parseSpiffeRolePath } from '../config/parse-workloads.ts';
import { parseJsonSettings } from '@lockstep/service/delivery/setting';
import type { Requester, SpiffeSpec } from '../workload/options.ts';
import { isRefusedAs, sendRequest } from '../workload/send-request.ts';
import { deliveryBytesMax } from './limits.ts';
import { getLoginRole } from './read-definition.ts';

/** How an enrolled host obtains the identity of a service. */
export type Placement =
  | { readonly kind: 'placed'; readonly spiffe: SpiffeSpec }
  /** The cluster has confirmed that the service is not one of the host's group. */
  | { readonly kind: 'absent'; readonly group: string };

/** Returns a function that asks the cluster about a service of this host. Concurrent calls share one request. */
export function createPlacementReader(host: Requester): (service: string) => Promise<Placement> {
  let pending: Promise<HostIdentity> | undefined;
  return async (service) => {
    pending ??= readHostIdentity(host).finally(() => (pending = undefined));
    const { group, services, role, login } = await pending;
    if (!services.includes(service)) return { kind: 'absent', group };
    return {
      kind: 'placed',
      spiffe: { ...role, workload: { name: service }, login: { ...login, role: getLoginRole(service) } },
    };
  };
}

/** The checked form of `HostIdentity` in contract/service-reports.ts. */
interface HostIdentity {
  readonly group: string;
  readonly services: readonly string[];
  readonly role: Pick<SpiffeSpec, 'mount' | 'role'>;
  readonly login: { readonly mount: string; readonly audience: string };
}

async function readHostIdentity(host: Requester): Promise<HostIdentity> {
  const path = 'sys/hosts/self';
  const data = await sendRequest(host, { operation: 'read', path }, {}).catch((error: unknown) => {
    if (!(error instanceof RequestError) || (!isRefusedAs(error, 'not-found') && error.subcode !== 'policy'))
      throw error;
    const message = `services need an enrolled host, so run lockstep agent enroll: ${error.message}`;
    throw new RequestError({ ...error.outcome, message });
  });
  if (Buffer.byteLength(JSON.stringify(data)) > deliveryBytesMax)
    throw new Error(`${path} returned more than ${deliveryBytesMax} bytes`);
  const identity = parseJsonSettings({ [path]: data }).get(path);
  return {
    group: identity.get('group').asText(),
    // A missing list must not count as an empty one, which deletes the files of every service.
    services: (identity.get('services').optional ?? identity.get('services').fail('is required'))
      .asOptionalList()
      .map((name) => name.asText()),
    role: parseSpiffeRolePath(identity.get('spiffe_role')),
    login: { mount: identity.get('login_mount').asApiPath(), audience: identity.get('login_audience').asText() },
  };
}
