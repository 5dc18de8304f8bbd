"""The engine implementations under test."""

from seriatim.engine import Engine
from seriatim.engine.reference import ReferenceEngine

AnyEngine = Engine | ReferenceEngine
ENGINES: list[type[AnyEngine]] = [Engine, ReferenceEngine]
