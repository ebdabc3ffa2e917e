import { rootCertificates } from 'node:tls';
import type { RecordingScenario } from '@lockstep/contract/recording-scenario';

/** Records every kind of fact of the SPIFFE secrets engine. */
export const runScenario: RecordingScenario = async (send) => {
  const write = (path: string, data: { readonly [name: string]: unknown }): Promise<unknown> =>
    send({ operation: 'write', path, data });
  await write('sys/mounts/spiffe', { type: 'spiffe' });
  await write('spiffe/config', { trust_domain: 'example.org', key_lifetime: '8760h', jwt_signing_algorithm: 'ES256' });
  await write('spiffe/config', { jwt_signing_algorithm: 'ES384', jwt_issuer_url: 'https://lockstep.example.org' });
  for (const name of ['kept', 'gone']) {
    await write(`spiffe/role/${name}`, { template: '/{{workload.name}}', allowed_workloads: '*', dns_names: 'web' });
    await write(`spiffe/federation/${name}.example`, { profile: 'static', bundle: rootCertificates[0] });
  }
  for (const path of ['spiffe/role/gone', 'spiffe/federation/gone.example']) await send({ operation: 'delete', path });
  await write('spiffe/trust_bundle/report', { sequence: 1, name: 'web-1' });
  const paths = ['config', 'role/kept', 'federation/kept.example', 'trust_bundle/map'];
  return paths.map((path) => ({ operation: 'read', path: `spiffe/${path}` }));
};
