import type { HostServiceReport, ServiceCheck, ServiceStatus } from '@lockstep/reports/service-reports';
import { getAt } from '../../support/login-mfa.fixture.ts';
import type { Session } from '../namespaces/tenants.fixture.ts';

/** Enrolls a host as `lockstep agent enroll` does, and sends its first report. Returns its session. */
export async function enrollHost(
  admin: Session,
  name: string,
  services: readonly Partial<HostServiceReport>[],
  group = 'web',
): Promise<Session> {
  const invitation = await admin.writeFor('data.wrapping_token', `sys/hosts/groups/${group}/invite`, { name });
  const unwrapped = await admin.as(invitation).write('sys/wrapping/unwrap');
  const login = { role_id: getAt(unwrapped, 'data.role_id'), secret_id: getAt(unwrapped, 'data.secret_id') };
  const host = admin.as(await admin.as('').writeFor('auth.client_token', 'auth/approle/login', login));
  await report(host, services);
  return host;
}

/** Sends an agent's report. By default, a service is `shop-orders`, and is ready at version 1. */
export async function report(host: Session, services: readonly Partial<HostServiceReport>[]): Promise<void> {
  const complete = services.map((service) => ({ name: 'shop-orders', version: 1, ready: true, error: '', ...service }));
  await host.write('sys/hosts/self', { agent_version: '1.0.0', services: complete });
}

export async function readCheck(session: Session, name = 'shop-orders'): Promise<ServiceCheck> {
  return (await session.read('data', `sys/services/${name}/check`)) as ServiceCheck;
}

export async function readStatus(session: Session, name = 'shop-orders'): Promise<ServiceStatus> {
  return (await session.read('data', `sys/services/${name}/status`)) as ServiceStatus;
}

/** Returns the service's denials as `INSTANCE: OPERATION PATH: REASON`, sorted. */
export async function listDenials(session: Session, name?: string): Promise<readonly string[]> {
  const { denials } = await readStatus(session, name);
  return denials.map(({ instance, operation, path, reason }) => `${instance}: ${operation} ${path}: ${reason}`).sort();
}
