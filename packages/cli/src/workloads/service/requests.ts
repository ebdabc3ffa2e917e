import type {
  EnrolledHost,
  HostList,
  Service,
  ServiceCheck,
  ServiceCheckStep,
  ServiceList,
  ServiceSummary,
} from '@lockstep/reports/service-reports';
import { decodeReport } from '../../access/reports/read-report.ts';
import { type ApiClient, listIfAny } from '../../connection/api.ts';
import { createLocalError } from '../../program/failure.ts';

export type ListedService = ServiceSummary & { readonly name: string };

const servicesPerPage = 1_000;
/** Hides the round trips for many services, without loading the node like many clients. */
const concurrentServicesMax = 8;

/** Returns the API path of a service. Throws if the name would address another route. */
export function getServicePath(name: string): string {
  if (!/^\w[\w.-]*$/.test(name))
    throw createLocalError(`${JSON.stringify(name)} is not the name of a service`, 'lockstep service list shows them.');
  return `sys/services/${name}`;
}

/** Lists the services that the token can read. */
export async function listServices(api: ApiClient): Promise<readonly ListedService[]> {
  const services: ListedService[] = [];
  for (;;) {
    const after = services.at(-1)?.name ?? '';
    const response = await listIfAny(api, 'sys/services', { after, limit: servicesPerPage });
    const { keys = [], key_info: summaries = {} } = response === undefined ? {} : decodeReport<ServiceList>(response);
    const page = keys.flatMap((name) => (name > after && summaries[name] ? { name, ...summaries[name] } : []));
    services.push(...page);
    if (page.length < servicesPerPage) return services;
  }
}

/** Lists the hosts of the namespace that match `filter`. `isRestricted` is true if the token may not see every host. */
export async function listHosts(
  api: ApiClient,
  filter: { readonly group?: string; readonly name?: string } = {},
): Promise<{ readonly hosts: readonly EnrolledHost[]; readonly isRestricted: boolean }> {
  const hosts: EnrolledHost[] = [];
  let isRestricted = false;
  let after = '';
  do {
    const page = decodeReport<HostList>(await api.call('read', 'sys/hosts', { ...filter, after }));
    hosts.push(...page.hosts);
    isRestricted ||= page.is_restricted === true;
    after = page.next > after ? page.next : '';
  } while (after !== '');
  return { hosts, isRestricted };
}

export async function readService(api: ApiClient, name: string): Promise<Service> {
  return decodeReport(await api.call('read', getServicePath(name)));
}

/** @param kinds - The steps to run. By default, all. */
export async function checkService(
  api: ApiClient,
  name: string,
  kinds?: readonly ServiceCheckStep['kind'][],
): Promise<ServiceCheck> {
  return decodeReport(await api.call('read', `${getServicePath(name)}/check`, { kinds: kinds?.join(',') }));
}

/** Runs `request` for several services at a time, and returns the results in order. */
export async function mapServices<T, R>(services: readonly T[], request: (service: T) => Promise<R>): Promise<R[]> {
  const results: R[] = [];
  for (let at = 0; at < services.length; at += concurrentServicesMax)
    results.push(...(await Promise.all(services.slice(at, at + concurrentServicesMax).map(request))));
  return results;
}
