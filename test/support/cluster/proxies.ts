import { readFileSync } from 'node:fs';
import { PeerNetwork } from './peer-network.ts';
import type { TestNode } from './test-node.ts';

/** Gives each node its own loopback address, from 127.0.0.11, and routes its peer connections through proxies. */
export async function openPeerProxies(nodes: readonly TestNode[], random: () => number): Promise<PeerNetwork> {
  const endpoints = nodes.map((node, at) => {
    const host = `127.0.0.${11 + at}`;
    return { node, name: node.name, source: host, listenAddress: { host, port: Number(node.peer.split(':')[1]) } };
  });
  const network = await PeerNetwork.open(endpoints, random);
  const route = (member: { readonly name: string }) => ({
    ...member,
    peer_address: network.getProxyAddress(member.name),
  });
  for (const { node, source, listenAddress } of endpoints) {
    const { peer, members } = JSON.parse(readFileSync(node.configFile, 'utf8'));
    node.configure({ peer: { ...peer, address: `${source}:${listenAddress.port}` }, members: members.map(route) });
    node.preloads.push(new URL(`./dial-from.ts?source=${source}`, import.meta.url).href);
  }
  return network;
}
