// One-time SSH passwords (OTPs). An SSH server checks each password by calling the `verify` endpoint.
import { hash } from 'node:crypto';
import { isIP, SocketAddress } from 'node:net';
import type { Call, Decision, IssuedLeaseOrToken } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { listPage, type PageRequest } from '@lockstep/contract/list-page';
import { wasWrittenBeforeRollback } from '@lockstep/contract/rollback';
import { generateUuid } from '@lockstep/contract/uuid';
import { createClockStepError } from '@lockstep/contract/clock-step';
import { yieldToEventLoop } from '@lockstep/contract/work-budget';
import { containsAddress, parseCidrList } from './addresses.ts';
import type { Role, SshFact } from './facts.generated.ts';
import { otpStorageKey, rolePrefix } from './keys.ts';
import { rolesListedMax } from './limits.ts';
import { splitCommaList } from './comma-list.ts';
import { readOtpRecord, readRole, readZeroAddressRoles } from './records.ts';

export interface OtpRequest {
  readonly role: string;
  readonly ip: string;
  readonly username: string;
}

/** Generates a one-time password and stores only its hash. An unused password expires with its lease. */
export function generateOtp(call: Call, request: OtpRequest): Decision<SshFact> {
  const refuse = (rule: string): never => {
    throw new LockstepError('invalid-input', rule);
  };
  const role = readRole(call.state, request.role);
  if (role === undefined) return refuse(`Role "${request.role}" not found`);
  const ip = requireAddress(request.ip);
  if (!roleAllowsAddress(call, request.role, role, ip)) refuse('Error validating IP: IP does not belong to role');
  const username = request.username || role.defaultUser;
  const users = splitCommaList(role.allowedUsers);
  if (username !== role.defaultUser && !users.includes(username) && role.allowedUsers.trim() !== '*')
    refuse('Username is not present is allowed users list');
  const password = generateUuid(call.random);
  return {
    facts: [{ type: 'otpGenerated', hash: hashOtp(password), ip, username, role: request.role }],
    lease: { ttlSeconds: 0, maxTtlSeconds: 0, isRenewable: false, payload: Buffer.from(hashOtp(password)) },
    reply: { data: { ip, key: password, key_type: 'otp', port: role.port, username } },
    isSecret: true,
  };
}

// No salt is needed, because 122 random bits cannot be recovered from their hash.
function hashOtp(password: string): string {
  return hash('sha256', password, 'base64url');
}

function requireAddress(ip: string): string {
  if (ip === '') throw new LockstepError('invalid-input', 'Missing ip');
  if (isIP(ip) === 0 || ip.includes('%')) throw new LockstepError('invalid-input', `Invalid IP "${ip}"`);
  return new SocketAddress({ address: ip, family: isIP(ip) === 4 ? 'ipv4' : 'ipv6' }).address;
}

function roleAllowsAddress(call: Call, name: string, role: Role, ip: string): boolean {
  if (role.keyType !== 'otp') return false;
  if (containsAddress(parseCidrList(role.excludeCidrList, 'exclude_cidr_list'), ip)) return false;
  return (
    containsAddress(parseCidrList(role.cidrList, 'cidr_list'), ip) ||
    readZeroAddressRoles(call.state)?.includes(name) === true
  );
}

/** Verifies and consumes a one-time password. SSH servers call this during login. */
export function verifyOtp(call: Call, request: { readonly otp: string }): Decision<SshFact> {
  // `vault-ssh-helper -verify-only` sends this fixed value to test its connection to the server.
  if (request.otp === 'verify-echo-request') return { reply: { data: { message: 'verify-echo-response' } } };
  const otpHash = hashOtp(request.otp);
  const record = readOtpRecord(call.state, otpHash);
  if (record === undefined || wasWrittenBeforeRollback(call, otpStorageKey(otpHash)))
    throw new LockstepError('invalid-input', 'OTP not found');
  // Only the password's lease has its expiry, so any step may have passed it.
  if (call.clockStepMs > 0) throw createClockStepError(call);
  return {
    facts: [{ type: 'otpConsumed', hash: otpHash }],
    reply: { data: { ip: record.ip, role_name: record.role, username: record.username } },
  };
}

export function revokeOtp(lease: IssuedLeaseOrToken): Decision<SshFact> {
  return { facts: [{ type: 'otpConsumed', hash: Buffer.from(lease.payload).toString() }], reply: {} };
}

/** Lists the OTP roles that allow an IP address. */
export async function findRolesByAddress(call: Call, request: { readonly ip: string }): Promise<Decision<SshFact>> {
  const ip = requireAddress(request.ip);
  const names = await listRoleNames(call, { after: '', limit: 0 });
  const roles: string[] = [];
  for (const name of names) {
    // Yield to the event loop, because each role can have up to 1,000 CIDR blocks to parse.
    await yieldToEventLoop();
    const role = readRole(call.state, name);
    if (role !== undefined && roleAllowsAddress(call, name, role, ip)) roles.push(name);
  }
  return { reply: { data: { roles: roles.length === 0 ? null : roles } } };
}

export async function listRoleNames(call: Call, page: PageRequest): Promise<readonly string[]> {
  return await listPage(call.state, rolePrefix, page, rolesListedMax);
}
