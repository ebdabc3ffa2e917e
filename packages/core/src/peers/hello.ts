import { FrameReader } from './frame-reader.ts';
import { FrameWriter } from './frame-writer.ts';

/** Maximum length of a cluster id. */
export const encodedClusterIdBytesMax = 64;

/*
 * Wire format of the handshake message.
 *
 * hello := 0x48 magic:u32 versionMin:u16 versionMax:u16 clusterId:str node:u53 incarnation:u53
 *
 * See peer-codec.ts for the encoding of integers and strings.
 */

const frameHello = 0x48;
const helloMagic = 0x4b_4c_01_50;

/** First frame from each side of a stream: the sender's identity and supported protocol versions. */
export interface PeerHello {
  readonly clusterId: string;
  readonly node: number;
  readonly incarnation: number;
  readonly versionMin: number;
  readonly versionMax: number;
}

export function encodeHello(hello: PeerHello): Uint8Array {
  const sizing = new FrameWriter(undefined);
  writeHello(sizing, hello);
  const writer = new FrameWriter(Buffer.allocUnsafeSlow(sizing.length));
  writeHello(writer, hello);
  return writer.bytes();
}

export function decodeHello(frame: Uint8Array): PeerHello {
  const reader = new FrameReader(frame);
  if (reader.u8('kind') !== frameHello) throw reader.refusal('is not a hello');
  if (reader.u32('magic') !== helloMagic) throw reader.refusal('is not from a Lockstep node');
  const versionMin = reader.u16('version range');
  const versionMax = reader.u16('version range');
  const clusterId = reader.text('cluster id', encodedClusterIdBytesMax);
  const hello = { clusterId, node: reader.u53('node'), incarnation: reader.u53('incarnation'), versionMin, versionMax };
  reader.end();
  return hello;
}

function writeHello(writer: FrameWriter, hello: PeerHello): void {
  writer.u8(frameHello);
  writer.u32(helloMagic);
  writer.u16(hello.versionMin);
  writer.u16(hello.versionMax);
  writer.text('cluster id', hello.clusterId, encodedClusterIdBytesMax);
  writer.u53('node', hello.node);
  writer.u53('incarnation', hello.incarnation);
}
