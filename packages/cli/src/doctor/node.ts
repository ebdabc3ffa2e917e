import { connect } from 'node:tls';
import type { JsonObject } from '@lockstep/client/client';
import type { Api } from '../api.ts';
import { Failure } from '../failure.ts';
import { spelled } from '../output.ts';
import { type Finding, ok, problem, warning } from './finding.ts';

/** A node's state as observed from this machine. */
export interface NodeState {
  readonly name: string;
  readonly address: string;
  /** Response of `sys/health`, or undefined if the request failed. */
  readonly health: JsonObject | undefined;
  /** The node's clock minus this machine's, in seconds. Either clock may be the wrong one. */
  readonly clockOffSeconds: number;
  readonly certificateEnds: Date | undefined;
  readonly version: string;
}

const clockOffMax = 5;
const dayMs = 24 * 3_600_000;
const certificateLeftMs = 14 * dayMs;

export function nodeFindings(node: NodeState, now: Date): readonly Finding[] {
  const { name, address, health, clockOffSeconds: off, certificateEnds: ends } = node;
  if (health === undefined)
    return [
      problem(`${name} does not answer at ${address}`, `on ${name}: systemctl status lockstep; journalctl -u lockstep`),
    ];
  if (health['initialized'] === false)
    return [
      problem(
        `${name} is not initialized`,
        'lockstep init   (for a new cluster; to join one, see docs/operations/membership.md)',
      ),
    ];
  const found: Finding[] = [];
  if (health['removed_from_cluster'] === true)
    found.push(
      problem(
        `${name} is no longer a member`,
        'stop it, and join again with an empty directory   (docs/operations/membership.md)',
      ),
    );
  if (health['sealed'] === true) found.push(problem(`${name} is sealed`, `lockstep unseal -address=${address}`));
  if (health['quarantined'] === true)
    found.push(
      problem(
        `${name} is quarantined: its disk was rolled back`,
        'see "A rolled-back disk" in docs/operations/disk.md',
      ),
    );
  if (health['state'] === 'damaged')
    found.push(problem(`${name} has a damaged state`, `on ${name}: systemctl restart lockstep`));
  if (typeof health['disk'] === 'string' && health['disk'] !== 'ok')
    found.push(
      (health['disk'] === 'low' ? warning : problem)(
        `${name}: its disk is ${health['disk']}`,
        `on ${name}: df -h; docs/operations/disk.md`,
      ),
    );
  if (Math.abs(off) > clockOffMax)
    found.push(
      problem(
        `${name}: its clock is ${Math.round(off)} s off from this machine's`,
        `on ${name}: timedatectl set-ntp true`,
      ),
    );
  if (ends !== undefined && ends.getTime() - now.getTime() < certificateLeftMs)
    found.push(
      warning(
        `${name}: its TLS certificate expires ${ends.toISOString()}`,
        `on ${name}: replace tls_cert_file and tls_key_file, then systemctl restart lockstep`,
      ),
    );
  return found.length > 0 ? found : [ok(`${name} serves requests (build ${node.version})`)];
}

/** Fetches a node's health, clock skew and certificate expiry. Does not throw if the node is unreachable. */
export async function lookAt(api: Api, { name, address }: Pick<NodeState, 'name' | 'address'>): Promise<NodeState> {
  const from = Date.now();
  const [health, certificateEnds] = await Promise.all([healthOf(api.at(address)), endOfCertificate(address)]);
  const middle = (from + Date.now()) / 2_000;
  const at = Number(health?.['server_time_utc'] ?? middle);
  return {
    name,
    address,
    health,
    clockOffSeconds: at - middle,
    certificateEnds,
    version: spelled(health?.['build_version']),
  };
}

async function healthOf(api: Api): Promise<JsonObject | undefined> {
  try {
    return (await api.call('read', 'sys/health')).body;
  } catch (fault) {
    if (fault instanceof Failure) return undefined;
    throw fault;
  }
}

const handshakeMs = 5_000;

/** Reads the TLS certificate's expiry without verifying it. The `sys/health` request does the verification. */
async function endOfCertificate(address: string): Promise<Date | undefined> {
  const url = URL.parse(address);
  if (url?.protocol !== 'https:') return undefined;
  return await new Promise((resolve) => {
    const host = url.hostname.replace(/^\[|\]$/g, '');
    const socket = connect({ host, port: Number(url.port || 443), rejectUnauthorized: false }, () => {
      const ends = new Date(socket.getPeerCertificate().valid_to);
      resolve(Number.isNaN(ends.getTime()) ? undefined : ends);
      socket.destroy();
    });
    socket.setTimeout(handshakeMs, () => socket.destroy());
    socket.on('error', () => undefined);
    socket.on('close', () => resolve(undefined));
  });
}
