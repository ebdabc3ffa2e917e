import { generateKeyPairSync } from 'node:crypto';
import { asObject } from '@lockstep/console/api/fields';
import { findHost, HostMachine } from '../integration/workloads/hosts/enrolled-host.fixture.ts';
import type { JsonFields, TestNode } from '../support/cluster/test-node.ts';
import { waitUntil } from '../support/wait.ts';
import { anyPlace } from '../integration/workloads/services/team.fixture.ts';

/** The login of a member of the group `shop`. */
export const owner = { username: 'dana', password: 'made-up' } as const;

const policies = {
  shop: `path "secret/data/shop/*"  { capabilities = ["create", "read", "update"] }
path "secret/metadata/shop/*" { capabilities = ["list"] }
path "secret/subkeys/shop/*" { capabilities = ["read"] }
path "secret/subkeys/shop/production/payments/*" { capabilities = ["deny"] }
path "sys/services/shop-*" { capabilities = ["create", "read", "update", "delete"] }`,
  billing: 'path "secret/data/invoices/*" { capabilities = ["read"] }',
};

const services = {
  'shop-orders': {
    owner: 'shop',
    runs_on: { hosts: 'web' },
    env: { API: 'secret/shop/orders', STRIPE_KEY: 'secret/shop/stripe#key' },
  },
  'shop-web': { owner: 'shop', runs_on: { hosts: 'web' }, env: { API: 'secret/shop/orders' }, peers: ['shop-orders'] },
  'shop-deploy': {
    owner: 'shop',
    runs_on: { github: { repository: 'example/shop', branch: 'main' } },
    env: { API: 'secret/shop/orders' },
  },
  'billing-invoices': {
    owner: 'billing',
    runs_on: { kubernetes: 'billing/invoices' },
    files: { 'smtp.json': { from: 'secret/invoices/smtp', format: 'json' } },
  },
};

/**
 * Declares the services of two teams. `shop-orders` lacks the secret `secret/shop/stripe`.
 * The mounts `secret`, `spiffe`, `auth/spiffe`, `auth/approle` and `auth/userpass` must exist.
 */
export async function seedServices(node: TestNode): Promise<void> {
  const write = (path: string, body: JsonFields): Promise<JsonFields> => node.data('POST', path, body);
  await write(`auth/userpass/users/${owner.username}`, { password: owner.password, token_ttl: '1h' });
  const { body } = await node.call('POST', `auth/userpass/login/${owner.username}`, {
    body: { password: owner.password },
  });
  for (const [name, policy] of Object.entries(policies)) {
    await write(`sys/policies/acl/${name}`, { policy });
    const members = name === 'shop' ? [asObject(body['auth'])['entity_id']] : [];
    await write(`identity/group/name/${name}`, { policies: [name], member_entity_ids: members });
    await write(`sys/service-owners/${name}`, anyPlace);
  }
  for (const type of ['jwt', 'kubernetes']) await write(`sys/auth/${type}`, { type });
  const { publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  await write('auth/jwt/config', { jwt_validation_pubkeys: [publicKey.export({ type: 'spki', format: 'pem' })] });
  await write('auth/kubernetes/config', { kubernetes_host: 'https://127.0.0.1:1', disable_local_ca_jwt: true });
  for (const path of ['shop/orders', 'invoices/smtp']) await write(`secret/data/${path}`, { data: { key: 'made-up' } });
  for (const [name, definition] of Object.entries(services)) await write(`sys/services/${name}`, definition);
}

/** Writes three environments below `secret/shop/`, whose keys differ. */
export async function seedEnvironments(node: TestNode): Promise<void> {
  const orders = ['DATABASE_URL', 'SESSION_KEY'];
  const production = { orders, mail: ['SMTP_USER', 'SMTP_PASSWORD'], 'payments/stripe': ['API_KEY'] };
  const staging = { ...production, orders: [...orders, 'WEBHOOK_SECRET'] };
  for (const [stage, secrets] of Object.entries({ dev: { ...staging, search: ['TOKEN'] }, staging, production }))
    for (const [name, keys] of Object.entries(secrets)) {
      const data = Object.fromEntries(keys.map((key) => [key, 'made-up']));
      await node.data('POST', `secret/data/shop/${stage}/${name}`, { data });
    }
  await node.call('DELETE', 'secret/data/shop/staging/mail');
}

/** Enrolls a host, and waits until its agent has delivered `shop-web` and has failed to deliver `shop-orders`. */
export async function startHost(node: TestNode, name: string): Promise<HostMachine> {
  const machine = await HostMachine.enroll(node, name, ['shop-orders', 'shop-web']);
  await machine.startAgent();
  await waitUntil(async () => {
    const [orders, web] = (await findHost(node, name))?.services ?? [];
    return orders?.error.includes('secret/shop/stripe') === true && web?.ready === true;
  });
  return machine;
}
