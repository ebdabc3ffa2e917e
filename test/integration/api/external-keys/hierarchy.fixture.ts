// A root whose key is in SoftHSM, an intermediate CA below it, and a SPIFFE mount below that.
import type { SoftHsm } from '@lockstep/pkcs11/softhsm.fixture';
import { type ParsedCrl, readCrl } from '@lockstep/x509/crl';
import { parsePemBlocks } from '@lockstep/contract/pem';
import type { TestNode } from '../../../support/cluster/test-node.ts';

export const hourMs = 3_600_000;
export const rootHours = 2_400;
export const intermediateHours = 336;

/** Registers the key `label` of the config `hsm`, and grants it to `ca/`. */
export async function grantKey(node: TestNode, label: string): Promise<void> {
  await node.data('POST', `sys/external-keys/configs/hsm/keys/${label}`, { label });
  await node.data('POST', `sys/external-keys/configs/hsm/keys/${label}/grants/ca`);
}

/** Creates the key `root-1`, and mounts `ca`, `pki` and `spiffe`. Both children have the role `web`. */
export async function createHierarchy(node: TestNode, hsm: SoftHsm): Promise<void> {
  await hsm.createKey('root-1');
  for (const [path, type] of Object.entries({ ca: 'pki', pki: 'pki', spiffe: 'spiffe' }))
    await node.data('POST', `sys/mounts/${path}`, { type, config: { max_lease_ttl: '87600h' } });
  await node.data('POST', 'sys/external-keys/configs/hsm', hsm.externalKeyConfig);
  await grantKey(node, 'root-1');
  const rootTtl = `${rootHours}h`;
  const ttl = `${intermediateHours}h`;
  const writes = {
    'ca/root/generate/kms': { common_name: 'Root', external_key_ref: 'hsm:root-1', ttl: rootTtl },
    'ca/config/rotation': { enabled: true, ttl: rootTtl },
    'ca/delegations/pki': { mount: 'pki', common_name: 'Issuing', max_ttl: ttl, max_path_length: 1 },
    'pki/config/rotation': { enabled: true, ttl, parent: 'ca' },
    'pki/roles/web': { allow_any_name: true, key_type: 'ec', max_ttl: '48h' },
    'pki/delegations/spiffe': { mount: 'spiffe', common_name: 'Workloads', max_ttl: '48h' },
    'spiffe/config': { trust_domain: 'example.org', jwt_signing_algorithm: 'ES256', parent: 'pki' },
    'spiffe/role/web': { template: '/web', ttl: '1h' },
  };
  for (const [path, body] of Object.entries(writes)) await node.data('POST', path, body);
}

/** Reads the root's CRL without a token. */
export async function readRootCrl(node: TestNode, mount = 'ca'): Promise<ParsedCrl> {
  const { text } = await node.call('GET', `${mount}/crl/pem`, { token: '' });
  return readCrl(parsePemBlocks(text, 'crl')[0]?.der ?? new Uint8Array(0), 'crl');
}

/** Returns the conditions of all mounts, as `PATH CONDITION`. */
export async function listConditions(node: TestNode): Promise<readonly string[]> {
  const { conditions } = await node.data('GET', 'sys/mount-conditions');
  return [conditions]
    .flat()
    .map((entry) => `${Object(entry).path} ${Object(entry).condition}`)
    .toSorted();
}
