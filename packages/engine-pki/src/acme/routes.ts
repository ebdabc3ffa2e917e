// ACME (RFC 8555) routes. Every directory serves the same set.
import { type Route, routesOf } from '@lockstep/contract/engine';
import { type FieldSpec, type Fields, textField } from '@lockstep/contract/fields';
import { issuerInPath, roleInPath } from '../certificates/issue-fields.ts';
import type { PkiFact } from '../facts.generated.ts';
import { changeAccount, changeKey, listOrders, newAccount } from './accounts.ts';
import * as config from './acme-config.ts';
import { byAccount, byAnybody, byKey, jwsFields } from './acme-request.ts';
import { type ChallengeInPath, takeChallenge } from './challenges.ts';
import { directoryReply } from './directory.ts';
import { finalizeOrder, type OrderInPath, readCertificate } from './finalize.ts';
import type { JwsValues } from './jws.ts';
import { type AuthorizationInPath, changeAuthorization, newOrder, readOrder } from './orders.ts';
import { readRenewalInfo, type RenewalInPath } from './when-to-renew.ts';
import { revokeByAcme } from './revoke.ts';

const route = routesOf<PkiFact>();
const id = (description: string): FieldSpec<string> => textField({ required: true, max: 256, description });

type Signed<P> = P & JwsValues;
const order = { ...jwsFields, order_id: id('order ID') };
const authorization = { ...jwsFields, auth_id: id('authorization ID') };
const challenge = { ...authorization, challenge_type: id('http-01, dns-01 or tls-alpn-01') };
const orderPath = (rest: string) => {
  return ({ order_id }: Signed<OrderInPath>): string => `order/${order_id}${rest}`;
};

// biome-ignore format: a table, one row for each route
const rowsBelow = (prefix: string, named: Fields): readonly Route<PkiFact>[] => [
  route({ operation: 'read', path: `${prefix}acme/directory`, summary: 'Read the ACME directory', fields: { ...named }, isPublic: true, handle: byAnybody((_, directory) => ({ body: directoryReply(directory) })) }),
  route({ operation: 'read', path: `${prefix}acme/new-nonce`, summary: 'Get a new nonce in the Replay-Nonce header', fields: { ...named }, isPublic: true, handle: byAnybody(() => ({})) }),
  route({ operation: 'read', path: `${prefix}acme/renewal-info/:certificate_id`, summary: 'Read a certificate\'s suggested renewal window', fields: { ...named, certificate_id: id('certificate identifier (RFC 9773)') }, isPublic: true, handle: byAnybody<RenewalInPath>(readRenewalInfo) }),
  route({ operation: 'write', path: `${prefix}acme/new-account`, summary: 'Create an ACME account', fields: { ...named, ...jwsFields }, isPublic: true, handle: byKey('new-account', newAccount) }),
  route({ operation: 'write', path: `${prefix}acme/account/:kid`, summary: 'Read, update or deactivate an ACME account', fields: { ...named, ...jwsFields, kid: id('account ID') }, isPublic: true, handle: byAccount(({ kid }: Signed<{ readonly kid: string }>) => `account/${kid}`, changeAccount) }),
  route({ operation: 'write', path: `${prefix}acme/account/:kid/orders`, summary: 'List an account\'s orders', fields: { ...named, ...jwsFields, kid: id('account ID') }, isPublic: true, handle: byAccount(({ kid }: Signed<{ readonly kid: string }>) => `account/${kid}/orders`, listOrders) }),
  route({ operation: 'write', path: `${prefix}acme/key-change`, summary: 'Roll over an account\'s key', fields: { ...named, ...jwsFields }, isPublic: true, handle: byAccount('key-change', changeKey) }),
  route({ operation: 'write', path: `${prefix}acme/new-order`, summary: 'Create an order', fields: { ...named, ...jwsFields }, isPublic: true, handle: byAccount('new-order', newOrder) }),
  route({ operation: 'write', path: `${prefix}acme/order/:order_id`, summary: 'Read an order', fields: { ...named, ...order }, isPublic: true, handle: byAccount(orderPath(''), readOrder) }),
  route({ operation: 'write', path: `${prefix}acme/order/:order_id/finalize`, summary: 'Finalize an order with a CSR', fields: { ...named, ...order }, isPublic: true, handle: byAccount(orderPath('/finalize'), finalizeOrder) }),
  route({ operation: 'write', path: `${prefix}acme/order/:order_id/cert`, summary: 'Download an order\'s certificate', fields: { ...named, ...order }, isPublic: true, handle: byAccount(orderPath('/cert'), readCertificate) }),
  route({ operation: 'write', path: `${prefix}acme/authorization/:auth_id`, summary: 'Read or deactivate an authorization', fields: { ...named, ...authorization }, isPublic: true, handle: byAccount(({ auth_id }: Signed<AuthorizationInPath>) => `authorization/${auth_id}`, changeAuthorization) }),
  route({ operation: 'write', path: `${prefix}acme/challenge/:auth_id/:challenge_type`, summary: 'Start validation of a challenge', fields: { ...named, ...challenge }, isPublic: true, handle: byAccount(({ auth_id, challenge_type }: Signed<ChallengeInPath>) => `challenge/${auth_id}/${challenge_type}`, takeChallenge) }),
  route({ operation: 'write', path: `${prefix}acme/revoke-cert`, summary: 'Revoke a certificate', fields: { ...named, ...jwsFields }, isPublic: true, allowedWhenDiskFull: true, handle: revokeByAcme }),
  route({ operation: 'write', path: `${prefix}acme/new-eab`, summary: 'Create an external account binding key', fields: { ...named }, handle: config.makeBinding }),
];

// biome-ignore format: a table, one row for each route
export const acmeRoutes: readonly Route<PkiFact>[] = [
  ...rowsBelow('', {}),
  ...rowsBelow('roles/:role/', roleInPath),
  ...rowsBelow('issuer/:issuer_ref/', issuerInPath),
  ...rowsBelow('issuer/:issuer_ref/roles/:role/', { ...issuerInPath, ...roleInPath }),
  route({ operation: 'list', path: 'eab', summary: 'List unused external account binding keys', fields: {}, handle: config.listBindings }),
  route({ operation: 'delete', path: 'eab/:key_id', summary: 'Delete an external account binding key', fields: { key_id: id('ID of the binding key') }, handle: config.deleteBinding }),
  route({ operation: 'read', path: 'config/acme', summary: 'Read the ACME configuration', fields: {}, handle: config.readAcmeConfig }),
  route({ operation: 'write', path: 'config/acme', summary: 'Configure ACME', fields: config.acmeConfigFields, handle: config.writeAcmeConfig }),
];
