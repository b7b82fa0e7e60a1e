/** Chooses how this process reaches the local engine. Deploys ask it most, and take shorter ways than the docker command. */
import { callerVariable } from '../lib/processes.mjs';
import { engineSocket, listThroughApi } from './engine-api.js';
import { keepShells, type KeptShells } from './kept-shells.js';
import { localTransport, type Transport } from './transport.js';

let ofDeploy: KeptShells | undefined;

export function localWay(): Transport {
  if (ofDeploy !== undefined) return ofDeploy;
  // a hook runs too few commands in a server to gain by a kept shell
  return process.env[callerVariable] === undefined ? localTransport() : listingThroughApi();
}

/** For the engines that `work` opens. */
export async function withShortWays<T>(work: () => Promise<T>): Promise<T> {
  const [outer, own] = [ofDeploy, keepShells(listingThroughApi())];
  ofDeploy = own;
  try {
    return await work();
  } finally {
    ofDeploy = outer;
    own.close();
  }
}

function listingThroughApi(): Transport {
  const socket = engineSocket();
  return {
    ...localTransport(),
    ...(socket !== undefined && { list: async (prefix) => listThroughApi(socket, prefix) }),
  };
}
