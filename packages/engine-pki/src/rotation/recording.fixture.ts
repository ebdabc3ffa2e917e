import type { RecordingScenario } from '@lockstep/contract/recording-scenario';

/** Records a rotating root, a child that rotates below it, and a deleted delegation. */
export const runScenario: RecordingScenario = async (send) => {
  const write = (path: string, data = {}): Promise<unknown> => send({ operation: 'write', path, data });
  for (const path of ['rotating-root', 'rotating-child']) await write(`sys/mounts/${path}`, { type: 'pki' });
  await write('rotating-root/root/generate/internal', { common_name: 'Root', key_type: 'ec', ttl: '720h' });
  await write('rotating-root/config/urls', { crl_distribution_points: 'http://pki.example.com/v1/rotating-root/crl' });
  await write('rotating-root/config/urls', { crl_distribution_points: [] });
  await write('rotating-root/config/rotation', { enabled: true, ttl: '720h' });
  const delegation = {
    mount: 'rotating-child',
    common_name: 'Child',
    max_ttl: '240h',
    permitted_dns_domains: 'example.com',
  };
  await write('rotating-root/delegations/gone', delegation);
  await send({ operation: 'delete', path: 'rotating-root/delegations/gone' });
  await write('rotating-root/delegations/child', delegation);
  await write('rotating-child/config/rotation', { enabled: true, ttl: '240h', parent: 'rotating-root' });
  await write('rotating-root/trust-bundle/report', { sequence: 1, name: 'web-1' });
  await write('rotating-root/rotation/start');
  const paths = ['rotating-root/delegations/child', 'rotating-root/config/rotation', 'rotating-child/ca_chain'];
  return paths.map((path) => ({ operation: 'read', path }));
};
