import type { RecordingScenario } from '@lockstep/contract/recording-scenario';

/** Records every kind of fact of the SPIFFE auth method. */
export const runScenario: RecordingScenario = async (send) => {
  const write = (path: string, data: { readonly [name: string]: unknown }): Promise<unknown> =>
    send({ operation: 'write', path, data });
  await write('sys/auth/spiffe', { type: 'spiffe' });
  await write('auth/spiffe/config', { trust_domain: 'example.org', profile: 'local', mount: 'spiffe', audience: 'a' });
  for (const name of ['kept', 'gone'])
    await write(`auth/spiffe/role/${name}`, { workload_id_patterns: `${name}/*`, token_policies: 'web' });
  await send({ operation: 'delete', path: 'auth/spiffe/role/gone' });
  return ['config', 'role/kept'].map((path) => ({ operation: 'read', path: `auth/spiffe/${path}` }));
};
