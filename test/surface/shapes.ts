/** A type as lines of one fact each, so that a type that grows keeps all its lines. */
import ts from 'typescript';
import { requirement } from './compare.js';

interface Place {
  readonly path: string;
  /** One alternative of the type at that path. */
  readonly kind: string;
  readonly required: readonly string[];
}

/** For what users give: every form that is accepted, and the keys that must be there. */
export function shapeOf(path: string, type: ts.Type, checker: ts.TypeChecker): string[] {
  return placesOf(path, type, checker, []).flatMap(({ path, kind, required }) => {
    const line = `${path}: ${kind}`;
    return [line, ...required.map((key) => requirement(line, key))];
  });
}

/** For what users get: the keys at every depth. */
export function keysOf(path: string, type: ts.Type, checker: ts.TypeChecker): string[] {
  return [path, ...placesOf(path, type, checker, []).map((place) => place.path)];
}

function placesOf(path: string, type: ts.Type, checker: ts.TypeChecker, outer: readonly ts.Type[]): Place[] {
  if (type.flags & (ts.TypeFlags.Undefined | ts.TypeFlags.Never)) return [];
  if (type.isUnion()) return type.types.flatMap((one) => placesOf(path, one, checker, outer));
  const below = (step: string, inner: ts.Type) => placesOf(path + step, inner, checker, [...outer, type]);
  const element = checker.isArrayLikeType(type) ? type.getNumberIndexType() : undefined;
  if (element !== undefined) return [{ path, kind: 'array', required: [] }, ...below('[]', element)];
  const isObject = (type.isIntersection() ? type.types : [type]).every(({ flags }) => flags & ts.TypeFlags.Object);
  const properties = type.getProperties();
  // one with methods, such as a Date or a Construct, is no plain data
  const isData = isObject && !properties.some(({ flags }) => flags & ts.SymbolFlags.Method);
  if (!isData || outer.includes(type)) return [{ path, kind: checker.typeToString(type), required: [] }];
  const required = properties.filter(({ flags }) => !(flags & ts.SymbolFlags.Optional)).map(({ name }) => name);
  return [
    { path, kind: 'object', required },
    ...properties.flatMap((property) => below(`.${property.name}`, checker.getTypeOfSymbol(property))),
    ...checker.getIndexInfosOfType(type).flatMap((index) => below('.*', index.type)),
  ];
}
