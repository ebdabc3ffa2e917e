// Test fixtures: PKI mounts of one namespace that share a clock.
import { generateKeyPairSync, type KeyObject, randomBytes, X509Certificate } from 'node:crypto';
import { LockstepError } from '@lockstep/contract/errors';
import type { Call, Caller } from '@lockstep/contract/engine';
import { createSoftwareExternalKey, type SoftwareExternalKey } from '@lockstep/contract/external-key.fixture';
import { type EngineHarness, harnessCaller, tryEngine } from '@lockstep/contract/try-engine';
import { pki } from '../engine.ts';
import { openssl } from '../openssl.fixture.ts';
import { getReplyData, getStringField, type RawFields } from '../pki-mount.fixture.ts';

export const dayMs: number = 24 * 3600_000;

export interface IssuedLeaf {
  readonly certificate: string;
  readonly chain: readonly string[];
  readonly serial: string;
  readonly notAfterMs: number;
}

export class TestNamespace {
  readonly mounts: Map<string, EngineHarness> = new Map();
  /** The external keys that are granted to every mount. */
  readonly externalKeys: Map<string, SoftwareExternalKey> = new Map();
  nowMs: number = Date.UTC(2030, 0, 1);
  isStandbyAway = false;
  caller: Caller = harnessCaller;
  readonly from: NonNullable<Call['from']> = { address: '127.0.0.1', certificate: undefined };

  mount(path: string): EngineHarness {
    const { mounts, externalKeys, from, nowMs: startMs } = this;
    const accessor = `pki_${randomBytes(4).toString('hex')}`;
    const options = { random: randomBytes, mountPath: `${path}/`, maxLeaseTtlSeconds: 87_600 * 3600 };
    const requireStandby = async (): Promise<void> => {
      if (this.isStandbyAway) throw new LockstepError('failed-precondition', 'the standby is away');
    };
    const current = { caller: { get: () => this.caller } };
    const mount = tryEngine(
      pki,
      Object.defineProperties(
        { ...options, cluster: { requireStandby }, accessor, mounts, externalKeys, from, startMs },
        current,
      ),
    );
    mounts.set(path, mount);
    return mount;
  }

  /** Grants an external key, by default a new P-256 key. */
  addExternalKey(
    reference: string,
    privateKey: KeyObject = generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey,
  ): SoftwareExternalKey {
    const key = createSoftwareExternalKey(privateKey);
    this.externalKeys.set(reference, key);
    return key;
  }

  /** Mounts `root`, without a role, and with a root whose key is `reference` and that rotates every `days` days. */
  async mountExternalRoot(reference: string, days = 360): Promise<EngineHarness> {
    const root = this.mount('root');
    const ttl = `${days}d`;
    await root.request('write', 'root/generate/kms', { common_name: 'Root', external_key_ref: reference, ttl });
    await root.request('write', 'config/rotation', { enabled: true, ttl });
    return root;
  }

  /** Mounts `root`, with a root that rotates every `days` days and the role `web`. */
  async mountRoot(days = 60, fields: RawFields = {}): Promise<EngineHarness> {
    const root = this.mount('root');
    const ttl = `${days}d`;
    const subject = { common_name: 'Root', key_type: 'ec', not_before_duration: '1s' };
    await root.request('write', 'root/generate/internal', { ...subject, ttl, ...fields });
    await writeWebRole(root, days / 3);
    await root.request('write', 'config/rotation', { enabled: true, ttl });
    return root;
  }

  /** Mounts a rotating intermediate CA below `parent`, with the role `web`. `fields` change the delegation. */
  async mountChild(path: string, parent: string, days: number, fields: RawFields = {}): Promise<EngineHarness> {
    const child = this.mount(path);
    const ttl = `${days}d`;
    const delegation = { mount: path, common_name: `CA ${path}`, max_ttl: ttl, ...fields };
    await this.mounts.get(parent)?.request('write', `delegations/${path}`, delegation);
    await writeWebRole(child, days / 3);
    await child.request('write', 'config/rotation', { enabled: true, ttl, parent });
    return child;
  }

  advance(ms: number): void {
    this.nowMs += ms;
    for (const mount of this.mounts.values()) mount.advance(ms);
  }

  /** Advances the clock, and runs the timers of each mount once. */
  async pass(ms: number): Promise<void> {
    this.advance(ms);
    for (const mount of this.mounts.values()) await mount.runDue();
  }

  /** Steps the clock forward like a wrong clock, and runs the timers. */
  async jump(ms: number): Promise<void> {
    this.nowMs += ms;
    for (const mount of this.mounts.values()) mount.jump(ms);
    await this.pass(1000);
  }

  /** Sets the cluster time back, and runs the timers. */
  async rewind(ms: number): Promise<void> {
    this.advance(1000);
    this.nowMs -= ms;
    for (const mount of this.mounts.values()) mount.rewind(ms);
    await this.pass(1000);
  }

  /** Has OpenSSL verify a leaf at the current time, with only the chain that came with it. Throws if it fails. */
  verify({ certificate, chain }: IssuedLeaf, roots: readonly string[], crl?: string): void {
    const check = crl === undefined ? '' : '-crl_check -CRLfile crl ';
    openssl(
      `verify -no-CApath -no-CAstore -attime ${Math.floor(this.nowMs / 1000)} -CAfile roots -untrusted chain ${check}leaf`,
      { roots: roots.join('\n'), chain: chain.join('\n'), leaf: certificate, crl: crl ?? '' },
    );
  }
}

export async function writeWebRole(mount: EngineHarness, days: number): Promise<void> {
  const ttl = `${days}d`;
  const role = { allowed_domains: 'example.com', allow_subdomains: true, key_type: 'ec', ttl, max_ttl: ttl };
  await mount.request('write', 'roles/web', role);
}

export async function issueLeaf(mount: EngineHarness): Promise<IssuedLeaf> {
  const data = getReplyData(await mount.request('write', 'issue/web', { common_name: 'a.example.com' }));
  return {
    certificate: getStringField(data, 'certificate'),
    chain: getStrings(data, 'ca_chain'),
    serial: getStringField(data, 'serial_number'),
    notAfterMs: Number(data['expiration']) * 1000,
  };
}

export const read = async (mount: EngineHarness, path: string): Promise<RawFields> =>
  getReplyData(await mount.request('read', path));

export const readRoots = async (mount: EngineHarness): Promise<readonly string[]> =>
  getStrings(await read(mount, 'trust-bundle'), 'certificates');

export const readIssuerId = async (mount: EngineHarness): Promise<string> =>
  getStringField(await read(mount, 'rotation'), 'issuer_id');

export const listIds = async (mount: EngineHarness, path: string): Promise<readonly string[]> =>
  getStrings(getReplyData(await mount.request('list', path)), 'keys');

/** Returns OpenSSL's description of an issuer's CRL. */
export async function describeCrl(mount: EngineHarness, issuerId: string): Promise<string> {
  return openssl('crl -in crl -noout -text', {
    crl: getStringField(await read(mount, `issuer/${issuerId}/crl`), 'crl'),
  });
}

export const getSerial = (pem: string | undefined): string => new X509Certificate(pem ?? '').serialNumber;

function getStrings(data: RawFields, name: string): readonly string[] {
  const value = data[name];
  if (!Array.isArray(value)) throw new Error(`${name} is not a list`);
  return value.map(String);
}
