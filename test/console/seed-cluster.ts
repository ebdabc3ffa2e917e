import type { TestCluster } from '../support/cluster/test-cluster.ts';

type Body = { readonly [name: string]: unknown };

type Write = (path: string, body: Body) => Promise<void>;

function createWriter(cluster: TestCluster): Write {
  return async (path, body) => {
    const [node] = cluster.nodes;
    if (node === undefined) throw new Error('the cluster has no node');
    const response = await node.call('POST', path, { body });
    if (response.status >= 300) throw new Error(`${path} returned ${response.status}: ${response.text}`);
  };
}

/** Writes sample secrets and certificates for console tests and screenshots. */
export async function seedCluster(cluster: TestCluster): Promise<void> {
  const write = createWriter(cluster);
  await seedSecrets(write);
  await seedCertificates(write);
  await write('sys/policies/acl/web', { policy });
  await write('sys/auth/userpass', { type: 'userpass', description: 'Employee logins' });
  await write('auth/userpass/users/ada', { password: 'lovelace-1815', token_policies: 'web', token_ttl: '1h' });
}

const policy = `# Read access for the web shop
path "secret/data/web/*" {
  capabilities = ["read", "list"]
}
path "secret/metadata/web/*" {
  capabilities = ["read", "list"]
}
path "secret/data/web/root-key" {
  capabilities = ["deny"]
}
path "team/data/shop/*" {
  capabilities = ["read"]
}
path "database/creds/app" {
  capabilities = ["read"]
}
path "pki/issue/web" {
  capabilities = ["update"]
}
`;

const secrets: { readonly [name: string]: string } = {
  'billing/invoices/smtp': 'finance',
  'billing/stripe': 'finance',
  'monitoring/pagerduty': 'platform',
  'orders/db': 'shop',
  'orders/queue': 'shop',
  'web/cdn-token': 'shop',
  'web/session-key': 'shop',
};

async function seedSecrets(write: Write): Promise<void> {
  for (const [name, owner] of Object.entries(secrets)) {
    for (const version of [1, 2, 3])
      await write(`secret/data/${name}`, {
        data: { user: `service-${version}`, password: `made-up-${version}`, retries: 3 },
      });
    await write(`secret/metadata/${name}`, { custom_metadata: { owner, environment: 'production' } });
  }
  await write('secret/data/web/session-key', { data: { user: 'service-3', key: 'made-up-4', retries: 3 } });
  await write('sys/mounts/team', {
    type: 'kv',
    options: { version: '2' },
    description: 'Team secrets',
  });
}

async function seedCertificates(write: Write): Promise<void> {
  await write('sys/mounts/pki', { type: 'pki', config: { max_lease_ttl: '87600h' } });
  await write('pki/root/generate/internal', { common_name: 'Example Root', key_type: 'ec', ttl: '87600h' });
  await write('pki/roles/web', {
    allowed_domains: 'example.com',
    allow_subdomains: true,
    key_type: 'ec',
    max_ttl: '9000h',
  });
  for (let index = 1; index <= 40; index += 1)
    await write('pki/issue/web', {
      common_name: `node-${index}.example.com`,
      ttl: `${((index * index * 7) % 700) + 5}h`,
    });
}

/** Writes the namespaces, identities and problems that the screenshots show. */
export async function seedAdministration(cluster: TestCluster): Promise<void> {
  const write = createWriter(cluster);
  for (const name of ['billing', 'shop'])
    await write(`sys/namespaces/${name}`, { custom_metadata: { owner: `${name}@example.com` } });
  await write('sys/quotas/namespace/shop', { max_leases: 10_000, max_mounts: 20 });
  await write('shop/sys/mounts/apps', { type: 'kv-v2' });
  for (const name of ['Ada', 'Mia']) await write(`identity/entity/name/${name}`, { policies: ['web'] });
  await write('sys/auth/userpass/tune', { listing_visibility: 'unauth' });
  await write('sys/mounts/transit', { type: 'transit' });
  await write('transit/keys/orders', {});
  await write('sys/mounts/pki-legacy', { type: 'pki' });
  await write('pki-legacy/root/generate/internal', { common_name: 'Legacy Root', key_type: 'ec', ttl: '500h' });
  const [node] = cluster.nodes;
  if (node !== undefined) await node.call('POST', 'auth/userpass/login/ada', { body: { password: 'wrong' } });
}
