import { randomBytes } from 'node:crypto';
import type { JsonObject } from '@lockstep/contract/json';
import { unrestrictedNetwork } from '@lockstep/contract/outbound-network';
import { type EngineHarness, tryEngine, type TryEngineOptions } from '@lockstep/contract/try-engine';
import { publicCa } from './engine.ts';
import { SimulatedCa, simulatedDirectoryUrl } from './simulated-ca.fixture.ts';
import { SimulatedDns, simulatedZone } from './simulated-dns.fixture.ts';

export const minuteMs = 60_000;
export const hourMs: number = 60 * minuteMs;
export const dayMs: number = 24 * hourMs;
export const shopNames: readonly string[] = ['shop.example.com', '*.shop.example.com'];

type Fields = { readonly [name: string]: unknown };

export interface TestMount {
  readonly mount: EngineHarness;
  readonly ca: SimulatedCa;
  readonly dns: SimulatedDns;
  readonly write: (path: string, fields?: Fields) => Promise<unknown>;
  readonly read: (path: string, fields?: Fields) => Promise<JsonObject>;
  /** Reads the certificate `shop/web`. */
  readonly readStatus: () => Promise<JsonObject>;
  /** Lets time pass, and runs each timer when it is due. */
  readonly run: (ms: number) => Promise<void>;
}

/** Creates a mount with the account `main`, the zone `example.com`, the role `shop` and the certificate `shop/web`. */
export async function createMount(options: Partial<TryEngineOptions> = {}): Promise<TestMount> {
  const dns = new SimulatedDns();
  const ca: SimulatedCa = new SimulatedCa(dns, () => mount.nowMs());
  const network = { ...unrestrictedNetwork, connect: dns.connect };
  const mount = tryEngine(publicCa, {
    random: randomBytes,
    mountPath: 'public/',
    fetch: ca.fetch,
    network,
    ...options,
  });
  const write: TestMount['write'] = (path, fields) => mount.request('write', path, fields);
  const read: TestMount['read'] = async (path, fields) => (await mount.request('read', path, fields)).data ?? {};
  await write('accounts/main', { directory_url: simulatedDirectoryUrl, agree_to_terms: true });
  await write('zones/example.com', simulatedZone);
  await write('roles/shop', { account: 'main', allowed_domains: 'shop.example.com', allow_wildcards: true });
  await write('certificates/shop/web', { names: shopNames });
  const run = async (ms: number): Promise<void> => {
    const endMs = mount.nowMs() + ms;
    for (;;) {
      while ((await mount.runDue()).length > 0);
      if (mount.nowMs() >= endMs) return;
      mount.advance(findNextTimerMs(mount, endMs) - mount.nowMs());
    }
  };
  return { mount, ca, dns, write, read, readStatus: () => read('certificates/shop/web'), run };
}

/** Returns the time of the next timer, or `endMs` if that is earlier. */
function findNextTimerMs(mount: EngineHarness, endMs: number): number {
  let lowMs = mount.nowMs();
  let highMs = endMs;
  while (highMs - lowMs > 1) {
    const middleMs = Math.floor((lowMs + highMs) / 2);
    if (mount.state.due(middleMs).length > 0) highMs = middleMs;
    else lowMs = middleMs;
  }
  return highMs;
}
