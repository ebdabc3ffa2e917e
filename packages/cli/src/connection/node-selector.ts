import type { Endpoint } from '@lockstep/client/endpoints/endpoint';
import { EndpointPool, type JudgedResult } from '@lockstep/client/endpoints/endpoint-pool';
import { silenceMsMax } from '@lockstep/client/endpoints/limits';
import { isNodePath } from '@lockstep/client/endpoints/node-paths';
import { openEndpoint, readHttpHealth } from '@lockstep/client/http-client';
import {
  type HttpNodeConnectionPool,
  type HttpRequest,
  type HttpRequestResult,
  sendHttpRequest,
  type TlsSettings,
} from '@lockstep/client/http-exchange';
import { createLocalError } from '../program/failure.ts';
import { selectGatewayHeaders } from './gateway-headers.ts';
import type { ClientSettings } from './settings.ts';
import { readCaCertificates, readClientCertificate } from './tls-settings.ts';
import { splitAddresses } from './token-source.ts';

export interface NodeConnection {
  readonly node: HttpNodeConnectionPool;
  /** The caller's settings, with the address of this node. */
  readonly settings: ClientSettings;
  /** Sends a request. If another node serves, it stops waiting for one that fails its health check. */
  readonly send: (request: HttpRequest) => Promise<HttpRequestResult>;
  /** Reports the result of a request, so that the next one can move to another node. */
  readonly record: (result: JudgedResult) => void;
}

/**
 * Selects the node for each request of a command. If there is a choice, the first request waits for a node that reports
 * that it serves. It learns addresses only if the settings have a `memberStore`.
 */
export class NodeSelector {
  /** The address that was selected last. */
  address: string;
  readonly #pool: EndpointPool;
  readonly #tls: TlsSettings;
  readonly #nodes = new WeakMap<Endpoint, HttpNodeConnectionPool>();
  #hasProbed = false;

  /** @throws {CliError} If an address is invalid, or a TLS file is unreadable. */
  constructor(settings: ClientSettings) {
    const { caFile, skipVerify, selectProxy, serverName, memberStore } = settings;
    const learning = memberStore && caFile ? { memberStore, caFile, skipVerify } : { learnMembers: false };
    const addresses = splitAddresses(settings.address);
    const gatewayHeaders = selectGatewayHeaders(settings);
    const ca = readCaCertificates(caFile);
    const keyPair = readClientCertificate(settings);
    [this.address] = addresses;
    try {
      this.#pool = new EndpointPool(
        { addresses, selectProxy, gatewayHeaders, ...learning },
        'http',
        (endpoint, query) =>
          readHttpHealth((request) => sendHttpRequest(this.#getNode(endpoint), request), query, this.#pool.epochs),
      );
      this.#tls = {
        ca,
        skipVerify,
        pinnedKey: settings.pinnedKey,
        selectProxy,
        gatewayHeaders,
        ...(keyPair === undefined ? {} : { cert: keyPair.certPem, key: keyPair.keyPem }),
        ...(serverName === undefined ? {} : { serverName }),
      };
      // Reports an invalid proxy variable.
      this.#getNode(this.#pool.configured[0]);
    } catch (error) {
      if (error instanceof TypeError) throw createLocalError(error.message, 'Set LOCKSTEP_ADDR or --address.');
      throw error;
    }
  }

  /** @param path - The request's API path, without `/v1/`. */
  async select(path: string, settings: ClientSettings): Promise<NodeConnection> {
    const isPinned = settings.isPinned === true || (isNodePath(path) && settings.isLookup !== true);
    const endpoint = isPinned ? this.#pool.configured[0] : await this.#selectServing();
    this.address = endpoint.address.text;
    if (isPinned && this.#pool.configured.length > 1)
      settings.onWarning(
        `This request concerns one node, and goes to ${this.address}. Select another with ${settings.context ? `--context=${settings.context} ` : ''}--address.`,
      );
    const node = this.#getNode(endpoint);
    const hasChoice = !isPinned && this.#pool.size > 1;
    return {
      node,
      send: (request) => (hasChoice ? this.#sendWhileServing(endpoint, request) : sendHttpRequest(node, request)),
      settings: { ...settings, address: this.address },
      record: (result) => (hasChoice ? this.#pool.record(endpoint, result) : undefined),
    };
  }

  async #sendWhileServing(endpoint: Endpoint, request: HttpRequest): Promise<HttpRequestResult> {
    const abandoned = new AbortController();
    const check = async (): Promise<void> => {
      if (await this.#pool.checkSilence(endpoint)) abandoned.abort();
    };
    const timer = setInterval(() => void check(), silenceMsMax / 2).unref();
    const result = await sendHttpRequest(this.#getNode(endpoint), { ...request, signal: abandoned.signal });
    clearInterval(timer);
    if (result.kind === 'response' || !abandoned.signal.aborted) return result;
    return { ...result, message: `no response from ${endpoint.address.text}, whose health check fails` };
  }

  #selectServing(): Promise<Endpoint> {
    if (!this.#hasProbed) this.#pool.probeFirst();
    this.#hasProbed = true;
    return this.#pool.select();
  }

  #getNode(endpoint: Endpoint): HttpNodeConnectionPool {
    const node = this.#nodes.get(endpoint) ?? openEndpoint(endpoint, this.#tls);
    this.#nodes.set(endpoint, node);
    return node;
  }
}
