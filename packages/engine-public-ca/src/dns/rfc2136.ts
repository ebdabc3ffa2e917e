// Dynamic updates (RFC 2136). The server itself ignores the addition of a present value and the removal of an absent
// one, and leaves the record's other values alone (section 3.4.2).
import { LockstepError } from '@lockstep/contract/errors';
import { encode } from 'dns-packet';
import { type ExchangeCall, exchangeMessage, generateMessageId } from './exchange.ts';
import { tsigFudgeSeconds, txtTtlSeconds } from './limits.ts';
import { findTsigError, isResponseAuthentic, signRequest, type TsigKey } from './tsig.ts';
import type { TxtChange } from './txt-change.ts';

export interface Rfc2136Provider extends TsigKey {
  readonly kind: 'rfc2136';
  /** The zone's apex, where its SOA record is. */
  readonly zone: string;
  /** The zone's primary server, as `host` or `host:port`. */
  readonly server: string;
}

/** The opcode UPDATE, at its position in the header's flags. */
const updateFlags = 5 << 11;
const classNone = 254;

/** What an operator should check after each rejection. */
const adviceByCode: { readonly [code: string]: string } = {
  BADKEY: 'check that it has a key with this tsig_name and tsig_algorithm',
  BADSIG: 'check tsig_secret',
  BADTIME: `check that its clock and the node's differ by less than ${tsigFudgeSeconds} seconds`,
  NOTAUTH: "check that it is the zone's primary server, and that the zone's name is that of the SOA record",
  NOTZONE: 'check that the name belongs to the zone',
  REFUSED: "check that the zone's update policy lets the key change this TXT record",
};

/** Sends a signed update, and verifies the signature of the response. See `addTxtValue` for the errors. */
export async function sendTxtUpdate(call: ExchangeCall, provider: Rfc2136Provider, change: TxtChange): Promise<void> {
  // The server compares the time with its own clock, so the cluster's time, which can be held back, does not apply.
  const request = signRequest(provider, encodeUpdate(generateMessageId(call), provider.zone, change), Date.now());
  const response = await exchangeMessage(call, provider.server, request.message);
  const subject = `the DNS server ${provider.server}`;
  const code = findTsigError(provider, response) ?? response.rcode;
  if (code !== 'NOERROR') {
    const advice = adviceByCode[code];
    const problem = `${subject} answered the update of ${change.name} in the zone ${provider.zone} with ${code}`;
    if (advice === undefined) throw new LockstepError('unavailable', `${problem}; check its log`);
    throw new LockstepError('failed-precondition', `${problem}; ${advice}`);
  }
  if (!isResponseAuthentic(provider, request, response, Date.now()))
    throw new LockstepError(
      'unavailable',
      `${subject} did not sign its response with the key ${provider.tsigName}; check that server names the primary server`,
    );
}

/** An update has the zone in the question section, and the changes in the authority section (section 2). */
function encodeUpdate(id: number, zone: string, { action, name, value }: TxtChange): Buffer {
  const message = encode({
    id,
    flags: updateFlags,
    questions: [{ type: 'SOA', name: zone }],
    authorities: [{ type: 'TXT', name, ttl: action === 'add' ? txtTtlSeconds : 0, data: value }],
  });
  // A removal has the class NONE (section 2.5.4), which dns-packet lacks. From the class to the value, the record has
  // nine bytes: the class, the TTL and two lengths.
  if (action === 'remove') message.writeUInt16BE(classNone, message.length - value.length - 9);
  return message;
}
