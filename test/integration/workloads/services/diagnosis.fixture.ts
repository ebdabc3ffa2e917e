import type { HostServiceReport, ServiceCheck, ServiceStatus } from '@lockstep/reports/service-reports';
import { getAt } from '../../../support/get-at.ts';
import type { TestClient } from '../../../support/test-client.ts';

/** Enrolls a host as `lockstep agent enroll` does, and sends its first report. Returns its session. */
export async function enrollHost(
  admin: TestClient,
  name: string,
  services: readonly Partial<HostServiceReport>[],
  group = 'web',
): Promise<TestClient> {
  const invitation = await admin.write(`sys/hosts/groups/${group}/invite`, { name }, 'data.wrapping_token');
  const unwrapped = await admin.with({ token: invitation }).send('POST', 'sys/wrapping/unwrap', {});
  const login = { role_id: getAt(unwrapped, 'data.role_id'), secret_id: getAt(unwrapped, 'data.secret_id') };
  const host = admin.with({
    token: await admin.with({ token: '' }).write('auth/approle/login', login, 'auth.client_token'),
  });
  await report(host, services);
  return host;
}

/** Sends an agent's report. By default, a service is `shop-orders`, and is ready at version 1. */
export async function report(host: TestClient, services: readonly Partial<HostServiceReport>[]): Promise<void> {
  const complete = services.map((service) => ({ name: 'shop-orders', version: 1, ready: true, error: '', ...service }));
  await host.write('sys/hosts/self', { agent_version: '1.0.0', services: complete });
}

export async function readCheck(session: TestClient, name = 'shop-orders'): Promise<ServiceCheck> {
  return (await session.read(`sys/services/${name}/check`)) as ServiceCheck;
}

export async function readStatus(session: TestClient, name = 'shop-orders'): Promise<ServiceStatus> {
  return (await session.read(`sys/services/${name}/status`)) as ServiceStatus;
}

/** Returns the service's denials as `INSTANCE: OPERATION PATH: REASON`, sorted. */
export async function listDenials(session: TestClient, name?: string): Promise<readonly string[]> {
  const { denials } = await readStatus(session, name);
  return denials.map(({ instance, operation, path, reason }) => `${instance}: ${operation} ${path}: ${reason}`).sort();
}
