/** Asks for the name, the machines, the clients' networks, the bucket, the place of Terraform's state and the heartbeat. */
import { SettingsError } from '../../cluster/settings/checks.js';
import { certificateMistakes } from './store-ca.js';
import {
  amazonRegion,
  backendMistakes,
  endpointMistakes,
  localState,
  noBucket,
  noNetwork,
  readValue,
  type Flag,
  type Values,
} from './values.js';

/** Shows the text, and gives the trimmed answer. */
export type Ask = (question: string) => Promise<string>;

interface Question {
  readonly flag: Flag;
  readonly text: string | ((earlier: Values) => string);
  /** An empty answer leaves the value out. @default false */
  readonly isOptional?: boolean;
  /** What an empty answer stands for. @default - see isOptional */
  readonly usual?: (earlier: Values) => string;
  /** @default - always */
  readonly appliesTo?: (values: Values) => boolean;
  /** What is wrong with the answer beside the earlier values. @default - nothing */
  readonly check?: (values: Values, directory: string) => string[];
}

const hasBucket = ({ bucket }: Values) => bucket !== undefined && bucket !== noBucket;
const hasMachines = ({ hosts }: Values) => hosts !== undefined;

const stateBucket = ({ bucket = '' }: Values) => `s3://${bucket}-state`;

const questions: readonly Question[] = [
  { flag: 'name', text: 'What is the name of the cluster, such as shop-db?' },
  {
    flag: 'hosts',
    text:
      'Which machines run the servers, such as deploy@10.0.0.1 deploy@10.0.0.2 deploy@10.0.0.3?\n' +
      'Leave this empty to run three servers on this computer.',
    isOptional: true,
  },
  {
    flag: 'firewall',
    text:
      'From which networks do you and your applications connect, such as 10.0.1.0/24? The firewall admits no other client.\n' +
      'Leave this empty to admit only clients on the machines, or answer own if you have a firewall of your own.',
    usual: () => noNetwork,
    appliesTo: hasMachines,
  },
  {
    flag: 'bucket',
    text: 'Which S3 bucket gets the backups? Leave this empty to have no backups.',
    isOptional: true,
    appliesTo: ({ hosts }) => hosts === undefined,
  },
  {
    flag: 'bucket',
    text: `Which S3 bucket gets the backups? If the data needs no backups, answer ${noBucket}.`,
    appliesTo: hasMachines,
  },
  {
    flag: 'endpoint',
    text: "What is the host of the bucket's store, such as s3.eu-west-1.amazonaws.com?",
    appliesTo: hasBucket,
    check: endpointMistakes,
  },
  {
    flag: 'region',
    text: "What is the bucket's region? Leave this empty for us-east-1.",
    isOptional: true,
    appliesTo: (values) => hasBucket(values) && amazonRegion(values.endpoint) === undefined,
  },
  {
    flag: 'certificate',
    text: "If the store's certificate is from a private CA, which PEM file has that CA? Otherwise leave this empty.",
    isOptional: true,
    appliesTo: (values) => hasBucket(values) && amazonRegion(values.endpoint) === undefined,
    check: ({ certificate = '' }, directory) => certificateMistakes(directory, certificate),
  },
  {
    flag: 'backend',
    text: (values) =>
      `Where does Terraform keep its state? Leave this empty for ${stateBucket(values)}, a second bucket in the same store.\n` +
      `You can also name another bucket, the URL of an HTTP backend, or ${localState} for a file on this computer.`,
    usual: stateBucket,
    appliesTo: (values) => hasMachines(values) && hasBucket(values),
    check: backendMistakes,
  },
  {
    flag: 'backend',
    text: `Where does Terraform keep its state? Give the URL of an HTTP backend, or answer ${localState} for a file on this computer.`,
    appliesTo: hasMachines,
    check: backendMistakes,
  },
  {
    flag: 'heartbeat',
    text:
      'Do you want a heartbeat? The cluster then calls a URL every minute, and a service such as Healthchecks alerts you\n' +
      'when the calls stop. The deploy needs that URL. Leave this empty for yes, or answer no.',
    usual: () => 'yes',
    appliesTo: hasMachines,
  },
];

/** `given` with the answers. It skips the questions that a flag has answered. */
export async function withAnswers(given: Values, ask: Ask, directory: string): Promise<Values> {
  let values = given;
  for (const question of questions) {
    if (question.flag in values || question.appliesTo?.(values) === false) continue;
    values = { ...values, ...(await answerTo(question, values, ask, directory)) };
  }
  return values;
}

/** A wrong answer gets its explanation, and the question again. */
async function answerTo(question: Question, earlier: Values, ask: Ask, directory: string): Promise<Values> {
  const { flag, isOptional = false, usual, check } = question;
  const text = typeof question.text === 'string' ? question.text : question.text(earlier);
  let mistakes: readonly string[] = [];
  for (;;) {
    const answer = await ask([...mistakes, text, '> '].join('\n'));
    if (answer === '' && isOptional) return {};
    try {
      const value = readValue(flag, answer || (usual?.(earlier) ?? ''));
      mistakes = check?.({ ...earlier, ...value }, directory) ?? [];
      if (mistakes.length === 0) return value;
    } catch (error) {
      if (!(error instanceof SettingsError)) throw error;
      ({ mistakes } = error);
    }
  }
}
