import { Secret } from '@lockstep/contract/secret';
import type { ConfigReader } from '../../../node/config-reader.ts';
import { gatheringNodesMax, gatheringSecretMin } from '../limits.ts';
import { type Gathering, gatheringKeys } from './gathering.ts';

/** Reads `gather`: `nodes`, URLs of the HTTP doors of all, and `secret_file`. `own` is this node's. */
export function readGathering(read: ConfigReader, raw: unknown, own: string): Gathering | undefined {
  if (raw === undefined) return undefined;
  const given = read.object(raw, 'gather', ['nodes', 'secret_file']);
  const nodes = read
    .list(given['nodes'], 'gather.nodes')
    .map((node, at) =>
      read.match(node, `gather.nodes[${at}]`, /^https?:\/\/[^\s/]+:\d{1,5}$/, 'a URL such as https://node-1:8200'),
    );
  if (nodes.length > gatheringNodesMax) read.refuse('gather.nodes', `must be at most ${gatheringNodesMax}`);
  if (new Set(nodes).size !== nodes.length) read.refuse('gather.nodes', 'must be different');
  if (!nodes.includes(own)) read.refuse('gather.nodes', `must include this node, ${own}`);
  const secret = read.file(given['secret_file'], 'gather.secret_file').trim();
  if (secret.length < gatheringSecretMin)
    read.refuse('gather.secret_file', `must hold at least ${gatheringSecretMin} characters: openssl rand -base64 32`);
  return { nodes, keys: gatheringKeys(Secret.fromText(secret)) };
}
